/** Escapes input text for Markdown, so that it cannot become HTML, a link, emphasis or another table cell. */
import { plainText } from './text'

export function markdownText(text: string): string {
  return plainText(text).replaceAll(/[\\`*<|&~$]|(?<![a-z\d])_|_(?![a-z\d])|(?<=\])[(:]/gi, '\\$&')
}
