/** Decides from their texts which folders have a line that can matter for a new `allow` line. In doubt, a folder is related. */

/** The two text files of a folder. Its name is that of its namespace, or '' for the directory above the namespaces. */
export type FolderLines = {
  readonly name: string
  readonly access: string | undefined
  readonly decisions: string | undefined
}

/** A line with one of these can include a namespace that it does not name. */
const wideForm = /[*?!+{]|everyone|entity=/

/** `ends` are the namespaces of the new line. The subdirectories are in the order in which their lines count. */
export function findRelatedFolders(folders: readonly FolderLines[], ends: readonly string[]): ReadonlySet<string> {
  const namesEnd = (text: string): boolean =>
    ends.some((end) => text.includes(end)) && wordsOf(text).some((word) => ends.includes(word))
  const mayConcernEnd = (text: string): boolean => wideForm.test(text) || namesEnd(text)
  const related = new Set<string>()
  // The namespaces at the other end of a line have its workloads, its groups, or the copy of its guarantee.
  const mentioned = new Set(['', ...ends])
  for (const { name, access = '', decisions = '' } of folders) {
    if (hasWideDenial(access, decisions)) return new Set(folders.map((folder) => folder.name))
    const text = `${access}\n${decisions}`
    const isWhole = name === '' || ends.includes(name)
    const concerning =
      isWhole || mayConcernEnd(text) ? linesOf(text).filter((line) => isWhole || mayConcernEnd(line)) : []
    for (const word of concerning.flatMap(wordsOf)) mentioned.add(word)
    if (concerning.length > 0 || isSharedWithOthers(access, decisions)) related.add(name)
  }
  related.add('')
  const defined = new Set<string>()
  // Every decisions file has the same line for `--start all`, which adds nothing to that of an end.
  const ofEnds = new Set(
    folders.flatMap(({ name, decisions = '' }) => (ends.includes(name) ? linesOf(decisions).map(withoutNotes) : [])),
  )
  for (const { name, access = '', decisions = '' } of folders.filter((folder) => folder.name !== '')) {
    const ids = [
      ...[...access.matchAll(/\bid=["']?(\w+)/g)].map(([, id = '']) => id),
      ...linesOf(decisions).flatMap((line) => (ofEnds.has(withoutNotes(line)) ? [] : (line.split(' ')[1] ?? []))),
    ]
    if (mentioned.has(name) || ids.some((id) => mentioned.has(id))) related.add(name)
    // The first line for a workload counts if its own directory has none.
    for (const [workload, namespace = ''] of access.matchAll(/^\s*workload\s+([^\s/]+)\/\S+\s+\S+/gm))
      if (mentioned.has(namespace) && !defined.has(workload)) {
        defined.add(workload)
        related.add(name)
      }
  }
  return related
}

/** An answer settles the wait with its id in any file. Each copy with `--start all` lists the accepted open namespaces. */
function isSharedWithOthers(access: string, decisions: string): boolean {
  return (
    access === '' ||
    /^\s*wait\s|\bby=["']?(?:answer|baseline)|\bwait=/m.test(access) ||
    linesOf(decisions).some(
      (line) =>
        !/^(?:format 3|(?:accept|ask|decline|retire) [\da-f]{8} )/.test(line) || / (?:is|are) open\b/.test(line),
    )
  )
}

/** Returns a decision without the fields that no copy has. */
function withoutNotes(line: string): string {
  return line.replace(/ date=\S+| reason=.*/g, '').replace(/ \|$/, '')
}

/** The copy of such a denial lists the lines that it spares, and any file can have one. In the decisions file, a denial has an id. */
function hasWideDenial(access: string, decisions: string): boolean {
  const denials = [access.match(/^\s*(?:deny|wait)\s.*/gm), decisions.match(/^\s*(?:deny|wait)\s+[\da-f]+\s.*/gm)]
  return denials.some((lines) => lines?.some((line) => /[*?][^\s/:]*\//.test(line)))
}

function linesOf(text: string): readonly string[] {
  return text
    .split(/[\r\n]+/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'))
}

function wordsOf(text: string): readonly string[] {
  return text.split(/[^a-z\d-]+/)
}
