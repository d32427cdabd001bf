/** Finds the commands that a user copies from the text of `policy review`. */

/** The words before each group of commands. */
const openings = {
  watch: /^Apply +Watch for a week/m,
  enforce: /^ +Or enforce now/m,
  change: /^Apply +(?=kubectl|portolan)/m,
  review: /^To review it, run:/m,
  endTrial: /^On trial +(?!\()/m,
}

/** Returns the first group of commands after its opening, as one line for the shell. Each apply has the user's yes, and no wait. */
export function printedCommands(text: string, purpose: keyof typeof openings): string {
  const [, ...after] = text.split(openings[purpose])
  const commands = /^ *(?:kubectl|portolan) .*/m.exec(after.join(''))?.[0]
  if (commands === undefined) throw new Error(`The review printed no commands for "${purpose}":\n${text}`)
  return commands.replaceAll('portolan policy apply ', '$&--yes --wait 0s ')
}
