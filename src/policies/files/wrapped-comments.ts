/** Wraps the long comments of a policy, and joins them again for the code that reads them. */

const maxWidth = 100

/** A line that continues a comment is indented after its `#`. */
const continuation = '#   '

/** Wraps each comment that has a line of its own. A word that does not fit stays whole. */
export function wrapComments(text: string): string {
  return text.replaceAll(/^( *)# (.*)$/gm, (line, indent: string, comment: string) => {
    if (line.length <= maxWidth) return line
    // The id of a decision stays with its word, so that a search finds it.
    const [first = '', ...words] = comment.split(/(?<=\S)(?<!\[review) (?=\S)/)
    const rows = [`${indent}# ${first}`]
    for (const word of words) {
      const grown = `${rows.at(-1)} ${word}`
      if (grown.length <= maxWidth) rows[rows.length - 1] = grown
      else rows.push(indent + continuation + word)
    }
    return rows.join('\n')
  })
}

export function unwrapComments(text: string): string {
  return text.includes(continuation)
    ? text.replaceAll(/^ *#.*(?:\r?\n *# {3}.*)+/gm, (rows) => rows.replaceAll(/\r?\n *# {3}/g, ' '))
    : text
}
