/** Builds commands that users paste into bash, zsh, fish or PowerShell 7. */

/** A template tag that quotes each value if needed, because names come from the user's objects and nodes. */
export function shellCommand(parts: TemplateStringsArray, ...values: readonly string[]): string {
  return String.raw({ raw: parts }, ...values.map(quote))
}

/**
 * Returns one line that stops at the first command that fails. With several lines, a shell that cannot continue a line
 * after `&&` would reject all but the last command, and run that one.
 */
export function chainCommands(commands: readonly string[]): string {
  return commands.join(' && ')
}

/** PowerShell also ends single quotes at a typographic one, and fish has the escapes `\\` and `\'` between them. */
const specialInSingleQuotes = /['‘-‛]|\\(?=['‘-‛\\]|$)/g
const specialInDoubleQuotes = /["“-„$`\\!]/

/** A start of a word that needs no quotes. PowerShell would read a dot before a quote as an argument of its own. */
const plainStart = /^[./]*[\p{L}\d_/]/u

/**
 * PowerShell joins both kinds of quotes into one argument only if the word starts without a quote.
 * A word without a plain start becomes several arguments there. No shell runs a part of it.
 */
function quote(word: string): string {
  if (/^[\w./:-]+$/.test(word)) return word
  const escaped = word.replace(specialInSingleQuotes, (character) => `'"${character.replace('\\', '\\\\')}"'`)
  if (escaped === word) return `'${word}'`
  if (!specialInDoubleQuotes.test(word)) return `"${word}"`
  const [start = ''] = plainStart.exec(word) ?? []
  return `${start}'${escaped.slice(start.length)}'`
}
