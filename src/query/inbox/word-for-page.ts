/** Rewords the advice of a refusal, a risk or a warning for a page, whose reader has buttons in place of flags. */

import type { Block } from '#policies/words/layout'

/** Only the wording depends on this table. Advice that it lacks is shown as the command line prints it. */
const rewordings: readonly (readonly [RegExp, string])[] = [
  [/pass --never ('[^']*') instead/g, 'state the guarantee $1 instead'],
  [/block the connection with --deny \w+/g, 'block the connection'],
  [/allow it with --allow \w+/g, 'allow it instead'],
  [/To keep that traffic, add(?: --allow \w+)+/g, 'To keep that traffic, allow it first'],
  [/To block it too, add(?: --deny \w+)+/g, 'To block it too, block it first'],
  [/undo that with --remove first/g, 'remove that connection first'],
  [/future pods too: --allow /g, 'future pods too, so allow '],
  [/pass a pattern that includes this, or edit the policy by hand/g, 'edit the policy by hand'],
  [/an exception needs --except, or --allow with a pattern/g, 'make an exception to the guarantee, or allow a pattern'],
  [/an exception needs --except/g, 'make an exception to the guarantee first'],
  [/the only exception is --allow with a narrower pattern/g, 'to make an exception, allow a narrower pattern'],
  [/make it an exception with --except/g, 'make it an exception'],
  [
    /add --except PATTERN after --enforce\. To block one, add --deny ID/g,
    'make it an exception. Otherwise block it first',
  ],
  [/--allow \w+ accepts that the files may cut it off/g, 'its question lets you accept that the files may cut it off'],
  [/first with --remove and its pattern/g, 'first'],
  [/decide it with --allow \w+ or --deny \w+/g, 'allow or block it on the page of its workload'],
  [/to recover, add --allow /g, 'to recover, allow '],
  [/state its calls with --allow PATTERN/g, 'allow its calls on its page'],
  [/undo one with --deny ID/g, 'block one on the page of its workload'],
  [/undo it with --remove .*/g, 'remove it on the page of its workload'],
  [/takes its listed flags/g, 'takes only its listed answers'],
  [/which needs --allow ('[^']*')/g, 'so you must allow $1'],
]

export function wordForPage(message: string): string {
  return rewordings.reduce((text, [advice, wording]) => text.replace(advice, wording), message)
}

export function wordFieldsForPage(blocks: readonly Block[]): readonly Block[] {
  return blocks.map((block) => (block.kind === 'field' ? { ...block, lines: block.lines.map(wordForPage) } : block))
}
