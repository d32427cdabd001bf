/** Sorts the files of a directory or an archive into objects, logs and others. It knows no tool's layout. */

import { decodeBytes } from '#base/decode-bytes'
import { Failure } from '#base/failure'
import { compareText } from '#base/text'
import { recognizeText, showsPolicies } from '#objects/manifests/text/recognize-text'
import { basename } from '#system/paths'
import { archiveIndexName } from '../collect-archive'
import { unpackedHead } from '../decode-text'
import { isGzip, peek } from '../peek-stream'
import type { ArchiveFile } from '../read-archive'
import type { FileContent } from '../read-text'
import { maxUnpackedBundleBytes, readLogEnds, type SavedLog } from './saved-log'

/** With `isGuess`, neither the name nor the start of the file shows that it is meant to have a cluster's objects. */
export type Bundle<T> = {
  readonly files: readonly { readonly name: string; readonly isGuess: boolean; readonly content: T }[]
  readonly others: readonly string[]
  /** The links to objects that were not read under another name. */
  readonly links: readonly string[]
  /** The index of an archive of `portolan collect`. */
  readonly index: FileContent | undefined
}

export const objectsName = /\.(?:ya?ml|json)(?:\.gz)?$/i
export const logName = /(?:\.log|\blogs?\.txt)(?:\.gz)?$/
/** A backup or a template has another extension. */
const neutralName = /^[^.]+$|\.(?:txt|out|dump|gz)$/
const objectsStart = /(?:^|\n)(?:- )?(?:apiVersion|kind): |^\s*\{\s*"(?:apiVersion|kind|items)"/
const headBytes = 16_384
const maxKeptLogBytes = 500e6

/** `parse` gets each file that can have objects. Logs are read only if `logs` is given, and are added to it. */
export async function readBundle<T>(
  all: AsyncIterable<ArchiveFile> | Iterable<ArchiveFile>,
  parse: (content: FileContent) => T,
  logs: SavedLog[] | undefined,
): Promise<Bundle<T>> {
  const files: Bundle<T>['files'][number][] = []
  const others: string[] = []
  let index: FileContent | undefined
  let logBytes = 0
  const budget = { unpackedBytes: maxUnpackedBundleBytes }
  const links: ArchiveFile[] = []
  const parsed = new Set<string | undefined>()
  for await (const file of all) {
    const { name, path, open, read } = file
    const base = basename(path)
    if (file.target === undefined && objectsName.test(base)) parsed.add(path)
    if (file.target !== undefined) links.push(file)
    else if (base === archiveIndexName) index ??= await read()
    else if (objectsName.test(base)) files.push({ name, isGuess: false, content: parse(await read()) })
    else if (logName.test(base)) {
      others.push(name)
      for (const log of logs ? await readLogEnds(path, await open(), budget) : []) {
        logs?.push(log)
        logBytes += log.packed.length
      }
      if (logBytes > maxKeptLogBytes)
        throw new Failure(
          'input.too-large',
          `the logs up to ${name} need more than ${maxKeptLogBytes / 1e6} MB, the size limit; add --no-logs`,
        )
    } else {
      const bytes = neutralName.test(base) ? await open() : undefined
      const { head = Buffer.alloc(0), whole, close } = bytes ? await peek(bytes, headBytes) : {}
      const start = decodeBytes(unpackedHead(head))
      const isGuess = !isGzip(head) && !/\b(?:uid|resourceVersion)"?:/.test(start)
      if (objectsStart.test(start) || recognizeText(start)?.isError || showsPolicies(start))
        files.push({ name, isGuess, content: parse(await read(whole)) })
      else others.push(name)
      await close?.()
    }
  }
  const logsByPath = new Map(logs?.map((log) => [log.path, log]))
  for (const { path, target = '' } of links.filter((link) => logName.test(link.path))) {
    const log = logsByPath.get(target)
    logs?.push(...(log ? [{ ...log, path }] : await readLogEnds(path, undefined, budget)))
  }
  const unread = links.filter(({ path, target }) => objectsName.test(path) && !parsed.has(target))
  for (const link of links) if (!unread.includes(link)) others.push(link.name)
  return { files, index, links: unread.map(({ name }) => name), others: others.sort(compareText) }
}
