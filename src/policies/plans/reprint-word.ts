/** The choices of a review are words, and `--reprint FILE` is one of those that allow. */

const prefix = 'reprint '

export const wordOfReprint = (file: string): string => prefix + file

export function fileOfWord(word: string): string | undefined {
  return word.startsWith(prefix) ? word.slice(prefix.length) : undefined
}
