/** The flags that decide items, with the reason that belongs to each. */

import { type Command, Option } from 'commander'
import { badArgument, type Failure } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import type { AnswerVerb } from '#policies/items/choices'
import { looksLikePattern, parsePattern } from '#policies/patterns/parse-pattern'
import { anyArrow } from '#policies/patterns/typed-text'
import { wordOfGroup } from '#policies/review/decide/choose-groups'
import type { GivenDecision } from '#query/review/given-decisions'
import { asText, repeatableOption } from '../options'
import { patternHelp, reviewPatternHelp } from './pattern-help'

/** A decision or a reason, in the order of the command line. */
type Word = {
  readonly verb: AnswerVerb | 'reason' | 'except' | 'group' | 'enforce' | 'never'
  readonly text: string
}

/** Returns a function that gives the decisions once the command line is parsed. */
export function addDecisionOptions(command: Command): () => readonly GivenDecision[] {
  const words: Word[] = []
  const add = (verb: Word['verb'], value: string, help: string): void => {
    command.addOption(new Option(`--${verb} <${value}>`, help).argParser(repeatableOption(asText)))
    command.on(`option:${verb}`, (text: string) => words.push({ verb, text }))
  }
  add('allow', 'id|usual|all|tested|pattern', 'Add the rules of an item or a PATTERN, or accept an item; may repeat')
  add('deny', 'id', 'Block the connections of an item; may repeat')
  add('never', 'pattern', 'State a guarantee: an assertion that every review tests. It blocks nothing; may repeat')
  add('enforce', 'pattern', 'State a guarantee, and write cluster-wide deny policies for it; may repeat')
  add('ask', 'id', 'Keep an item working for 30 days, and list it for its team; may repeat')
  add('group', 'pods', 'State that these pods are one application, whose rules cover its next member; may repeat')
  add('except', 'pattern', 'Leave this out of the preceding --never or --enforce, and write no rule; may repeat')
  add(
    'remove',
    'id|unused|gone|pattern|pods',
    'Delete a rule, the unused rules that are safe to delete, those whose client or server is gone, the access of a PATTERN, or a group; may repeat',
  )
  add('reason', 'text', 'Store a reason. Put it after the decisions that it explains; may repeat')
  command.addHelpText('after', `${patternHelp}\n${reviewPatternHelp}`)
  return () => attachReasons(words)
}

function attachReasons(words: readonly Word[]): readonly GivenDecision[] {
  const [first, ...rest] = words
  // The only reason can also stand before its decisions.
  const isLeading = first?.verb === 'reason' && rest.length > 0 && rest.every(({ verb }) => verb !== 'reason')
  const decisions: GivenDecision[] = []
  let group: GivenDecision[] = []
  for (const { verb, text } of isLeading ? [...rest, first] : words) {
    if (verb === 'except') {
      const latest = group.length > 0 ? group : decisions
      latest.push(withException(latest.pop(), text))
      continue
    }
    if (verb !== 'reason') {
      group.push(decisionOf(verb, text))
      continue
    }
    if (group.length === 0) throw badArgument('--reason needs a decision before it: add --allow, --deny or --remove')
    // A reason beside an id explains that id, and not the routine connections.
    const isOnlyBulk = group.every(isBulk)
    decisions.push(
      ...group.map((decision) => (isOnlyBulk || !isBulk(decision) ? { ...decision, reason: text } : decision)),
    )
    group = []
  }
  return [...decisions, ...group]
}

function decisionOf(verb: AnswerVerb | 'group' | 'enforce' | 'never', text: string): GivenDecision {
  if (verb === 'never') {
    // The error of a mistyped pattern then names this flag.
    parsePattern(text, '--never')
    return { verb: 'deny', id: text }
  }
  if (verb === 'deny' && looksLikePattern(text)) throw refuseDeniedPattern(text)
  if (verb === 'group') return { verb: 'allow', id: wordOfGroup(text) }
  return verb === 'enforce' ? { verb: 'deny', id: text, isEnforced: true } : { verb, id: text }
}

/** A pattern could mean either of two decisions, and only one of them blocks traffic. */
function refuseDeniedPattern(text: string): Failure {
  const [client = '', server] = text.split(anyArrow).map((end) => end.trim())
  const [ends, pattern] =
    server === undefined
      ? ['CLIENT SERVER[:PORT]', 'PATTERN']
      : [shellCommand`${client} ${server}`, shellCommand`${text}`]
  return badArgument(
    [
      '--deny takes the id of an item, and not a pattern.',
      `To block these connections, run: portolan policy block ${ends} DIR`,
      `To state a guarantee, which is tested and blocks nothing, use: --never ${pattern}`,
    ].join('\n'),
  )
}

function withException(decision: GivenDecision | undefined, pattern: string): GivenDecision {
  if (decision?.verb !== 'deny')
    throw badArgument('--except needs its guarantee before it: write --never PATTERN --except PATTERN')
  return { ...decision, except: [...(decision.except ?? []), pattern] }
}

function isBulk({ id }: GivenDecision): boolean {
  return id === 'usual' || id === 'all' || id === 'tested'
}
