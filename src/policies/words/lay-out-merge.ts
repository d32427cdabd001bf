/** Lays out why `policy compile` cannot resolve a merge by itself. */

import { shellCommand } from '#base/shell-command'
import type { MergeProblems } from '#policies/merge/merge-problems'
import { type Block, commandList, field } from './layout'
import { verdicts } from './summary-words'

export function layOutMergeProblems({ disputes, restored }: MergeProblems, compileCommand: string): readonly Block[] {
  const cause =
    disputes[0] === undefined
      ? 'the merge keeps a line that one branch has deleted'
      : `the two branches disagree about ${disputes[0].subject}`
  const sideOf = (label: string, path: string, lines: readonly string[]): Block => ({
    kind: 'field',
    label,
    lines: [lines.length === 0 ? `${path} has no line for it any more.` : `${path} has:`],
    code: lines,
  })
  const paths = [...new Set([...disputes, ...restored].map(({ path }) => path))]
  return [
    {
      kind: 'verdict',
      verdict: 'NOT READY',
      tone: verdicts['not-ready'].tone,
      text: `No file was changed, because ${cause}.`,
    },
    ...disputes.flatMap(({ path, ours, theirs }) => [sideOf('Ours', path, ours), sideOf('Theirs', path, theirs)]),
    ...restored.map(({ path, lines }) => sideOf('Deleted', path, lines)),
    ...field('Fix', [
      ...(disputes.length === 0 ? [] : ["Keep the lines that you want, and delete the others and Git's markers."]),
      ...(restored.length === 0 ? [] : ['Delete that line, unless you want it back.']),
    ]),
    ...commandList('Next', 'Then mark the file as resolved, and compile:', [
      `git add --${paths.map((path) => shellCommand` ${path}`).join('')}`,
      compileCommand,
    ]),
  ]
}
