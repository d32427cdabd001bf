/** Lays out the start of a failed check: what breaks, its one repair, the alternatives, and the other causes. */

import { accessFile } from '#policies/access/access-line'
import type { ChangeReview } from '#policies/change/review-change'
import { type ChangeCause, wordBreak } from './change-causes'
import { type Repair, type RepairSetting, repairsOf } from './change-repairs'
import { type Block, field } from './layout'
import { counted, firstLines } from './phrases'

const [maxCauses, maxAlternatives, maxLines] = [3, 3, 10]

/** The verdict has the sentence of the first cause. */
export function layOutRepairs(
  causes: readonly ChangeCause[],
  change: ChangeReview,
  setting: RepairSetting & { readonly isWide: boolean },
): readonly Block[] {
  const shown = setting.isWide ? causes : causes.slice(0, maxCauses)
  const left = causes.length - shown.length
  return [
    ...shown.flatMap((cause, at) => {
      const [first, ...others] = repairsOf(cause, change, setting)
      const alternatives = setting.isWide ? others : others.slice(0, at === 0 ? maxAlternatives : 1)
      return [
        ...essential(field('Also', at === 0 ? [] : [wordBreak(cause, change)])),
        ...(first === undefined ? [] : layOutRepair('Fix', first)),
        ...alternatives.flatMap((repair) => layOutRepair('Or', repair)),
      ]
    }),
    ...essential(
      field('Also', left === 0 ? [] : [`${counted(left, 'further problem')}, whose repairs -o wide prints.`]),
    ),
  ]
}

function layOutRepair(label: string, { intro, commands, lines = [], risks = [] }: Repair): readonly Block[] {
  if (commands.length === 0) return essential(field(label, [intro]))
  const code = firstLines([...new Set(lines)], maxLines)
  const adding: readonly Block[] =
    code.length === 0 ? [] : [{ kind: 'field', label: '', lines: [`That adds to ${accessFile}:`], code }]
  return [{ kind: 'commands', label, intro, commands }, ...essential([...adding, ...field('Risk', risks)])]
}

function essential(blocks: readonly Block[]): readonly Block[] {
  return blocks.map((block) => (block.kind === 'field' ? { ...block, isEssential: true } : block))
}

/** `home` is the URL of Portolan's repository, if the job knows it. */
export function layOutAbout(version: string, home: string | undefined): readonly Block[] {
  const source = home === undefined ? 'its release archive' : `its release archive at ${home}`
  const text = `This result is from Portolan ${version}, which finds the calls that a change would cut or open in the network policies. Get the program from ${source}, run the command on your branch, and commit the files that it writes.`
  return essential(field('About', [text]))
}
