/**
 * The archive of `portolan collect`: a gzip-compressed tar file. Its first member is the index, followed by
 * `objects.json` and one file `nodes/NODE/PART.txt` for each part of each snapshot. Users unpack and repack it, so
 * reading accepts a directory, a tar file or a zip file, with the members in any order.
 */

import { createReadStream, createWriteStream, existsSync, statSync } from 'node:fs'
import { rename, rm, stat } from 'node:fs/promises'
import { PassThrough } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { createGunzip, createGzip, gunzipSync, gzipSync } from 'node:zlib'
import { errorMessageOf, Failure } from '#base/failure'
import { groupBy } from '#base/group-by'
import { isRecord, parseJsonOrUndefined } from '#base/json'
import type { RecordedFailure } from '#flows/recorded-failure'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import type { Gap } from '#objects/model/gap'
import { type NodeSnapshot, snapshotFormat } from '#objects/model/node-snapshot'
import { basename, dirname, join, relative } from '#system/paths'
import { archiveFormatOf } from './decode-text'
import { listDirectory } from './list-directory'
import { isGzip } from './peek-stream'
import { archiveMembersOf, progressFromOptions, readPath, readText, requireTextContent } from './read-text'

export const archiveIndexName = 'portolan-archive'
const archiveVersion = 1
const maxMemberBytes = 128e6

export type ArchiveContent = {
  readonly snapshots: ReadonlyMap<string, () => NodeSnapshot>
  readonly gaps: readonly { readonly node: string; readonly reason: string }[]
  readonly failures?: readonly RecordedFailure[] | undefined
  readonly serverVersion?: string | undefined
  /** The kinds that could not be listed. */
  readonly objectGaps: readonly Gap[]
}

type Index = Omit<ArchiveContent, 'snapshots'> & {
  readonly version: number
  readonly nodes: readonly IndexedNode[]
}

/** `parts` lists the files of the node, so that a lost one is noticed. */
type IndexedNode = Pick<NodeSnapshot, 'node' | 'collectedAt' | 'errors'> & { readonly parts?: readonly string[] }

const isSafeName = (name: string): boolean => /^\w[\w.-]*$/.test(name)

/** Replaces `path` only when the archive is complete. Only its owner can read it. */
export async function writeArchive(
  path: string,
  { snapshots, ...content }: ArchiveContent,
  objects: readonly RawRecord[],
): Promise<void> {
  const pack = (await import('tar-stream')).pack()
  const temporary = `${path}.${process.pid}.tmp`
  const add = (name: string, text: string): Promise<void> =>
    new Promise((resolve, reject) =>
      pack.entry({ name, mode: 0o600 }, text, (error) => (error ? reject(error) : resolve())),
    )
  async function addMembers(): Promise<void> {
    const readers = [...snapshots].filter(([node]) => isSafeName(node)).map(([, read]) => read)
    const nodes = readers.map((read) => {
      const { node, collectedAt, errors, parts } = read()
      return { node, collectedAt, errors, parts: Object.keys(parts).filter(isSafeName) }
    })
    await add(
      archiveIndexName,
      JSON.stringify({ version: archiveVersion, ...content, nodes } satisfies Index, undefined, 1),
    )
    if (objects.length > 0)
      await add('objects.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }))
    for (const read of readers) {
      const { node, parts } = read()
      for (const [part, text] of Object.entries(parts))
        if (isSafeName(part)) await add(`nodes/${node}/${part}.txt`, text)
    }
    pack.finalize()
  }
  try {
    await Promise.all([
      pipeline(pack, createGzip(), createWriteStream(temporary, { mode: 0o600, flags: 'wx' })),
      addMembers(),
    ])
    await rename(temporary, path)
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined)
    throw new Failure('input.unreadable', `${path} cannot be written: ${errorMessageOf(error)}`, error)
  }
}

export function parseArchiveIndex(text: string, path: string): Index {
  const index = parseJsonOrUndefined(text) as Partial<Index> | undefined
  if (Number(index?.version) > archiveVersion)
    throw new Failure(
      'input.unreadable',
      `${path} has archive format ${index?.version}, and this version reads ${archiveVersion}; upgrade Portolan`,
    )
  const hasTexts = (items: unknown, ...keys: string[]): boolean =>
    Array.isArray(items) && items.every((item) => isRecord(item) && keys.every((key) => typeof item[key] === 'string'))
  const isValid =
    index?.version === archiveVersion &&
    hasTexts(index.nodes, 'node') &&
    index.nodes?.every(({ errors, parts = [] }) => isRecord(errors) && Array.isArray(parts)) &&
    hasTexts(index.gaps, 'node', 'reason') &&
    hasTexts(index.objectGaps, 'reason', 'message', 'hint') &&
    hasTexts(index.failures ?? [], 'source', 'destination', 'protocol', 'lastSeen') &&
    (index.failures ?? []).every(
      ({ port, count, protocol, health }) =>
        (health === undefined ||
          (isRecord(health?.failures) &&
            hasTexts(health.backends, 'address') &&
            Array.isArray(health.outlier?.names ?? []))) &&
        Number.isInteger(port) &&
        Number.isFinite(count) &&
        /^(TCP|UDP|SCTP)$/.test(protocol),
    )
  if (isValid) return index as Index
  throw new Failure('input.unreadable', `the index of ${path} is damaged; run portolan collect again`)
}

/** The members that hold node state, with the directory that they are in. */
const stateMember = new RegExp(`^(.*/)?(${archiveIndexName}|nodes/[^/]+/\\w[\\w.-]*\\.txt)$`)

/** Undefined if the path is not such an archive. The parts stay compressed, so that a large cluster fits in memory. */
export async function readArchiveContent(path: string): Promise<ArchiveContent | undefined> {
  let found: { readonly index: Index; readonly root: string } | undefined
  const packed = new Map<string, Buffer>()
  try {
    for await (const { name, read } of await stateMembersOf(path)) {
      const [, root = '', own] = stateMember.exec(name) ?? []
      if (own === undefined) continue
      const text = (await read()).replace(/^\uFEFF/, '').replaceAll('\r\n', '\n')
      if (own === archiveIndexName) found ??= { index: parseArchiveIndex(text, path), root }
      else packed.set(name, gzipSync(text, { level: 1 }))
    }
  } catch (error) {
    if (error instanceof Failure) throw error
    if (found === undefined) return undefined
    throw new Failure('input.unreadable', `${path} is damaged: ${errorMessageOf(error)}`, error)
  }
  if (found === undefined) return undefined
  const { nodes, version: _version, ...index } = found.index
  const byDirectory = groupBy(packed, ([name]) => dirname(name))
  const snapshots = new Map<string, () => NodeSnapshot>()
  const gaps = [...index.gaps]
  for (const entry of nodes) {
    const opened = openNode(entry, byDirectory.get(`${found.root}nodes/${entry.node}`) ?? [])
    if (typeof opened === 'string') gaps.push({ node: entry.node, reason: opened })
    else snapshots.set(entry.node, opened)
  }
  return { ...index, snapshots, gaps }
}

/** Returns a function that unpacks the node's files, or the reason why they are unusable. */
function openNode(
  { node, collectedAt, errors, parts: expected = [] }: IndexedNode,
  files: readonly (readonly [string, Buffer])[],
): (() => NodeSnapshot) | string {
  if (files.length === 0) return 'the archive has no files for it'
  // The last four bytes of gzip data are its uncompressed size.
  if (files.reduce((sum, [, bytes]) => sum + bytes.readUInt32LE(bytes.length - 4), 0) > maxMemberBytes)
    return 'its files are too large'
  const parts = new Map(files.map(([name, bytes]) => [basename(name, '.txt'), bytes]))
  const missing = expected
    .filter((part) => !parts.has(part))
    .map((part) => [part, 'its file is missing from the archive'])
  return () => ({
    format: snapshotFormat,
    node,
    collectedAt,
    errors: { ...errors, ...Object.fromEntries(missing) },
    parts: Object.fromEntries([...parts].map(([part, bytes]) => [part, gunzipSync(bytes).toString()])),
  })
}

type Member = { readonly name: string; readonly read: () => Promise<string> }

async function stateMembersOf(path: string): Promise<Iterable<Member> | AsyncIterable<Member>> {
  const stats = path === '-' ? undefined : await stat(path)
  if (stats?.isDirectory() === true) {
    if (!existsSync(join(path, archiveIndexName))) return []
    const { ignored } = await listDirectory(path)
    const files = ignored.filter((file) => statSync(file).isFile())
    return files.map((file) => ({ name: relative(path, file), read: () => readText(file) }))
  }
  if (stats?.isFile() !== true) return []
  const head = await buffer(createReadStream(path, { end: 511 }))
  const format = archiveFormatOf(head)
  if (format === 'tar' || isGzip(head)) return tarMembers(path, isGzip(head))
  if (format !== 'zip') return []
  const members = await archiveMembersOf(await readPath(path, {}, progressFromOptions({})), stateMember)
  return members.map((member) => ({ name: member.name, read: async () => requireTextContent(member) }))
}

async function* tarMembers(path: string, isCompressed: boolean): AsyncGenerator<Member> {
  const [file, entries] = [createReadStream(path), (await import('tar-stream')).extract()]
  // Errors are ignored here, because the loop below receives them too.
  pipeline(file, isCompressed ? createGunzip() : new PassThrough(), entries).catch(() => undefined)
  try {
    for await (const entry of entries) {
      entry.on('error', () => undefined)
      const { name, size = 0 } = entry.header
      const read = async (): Promise<string> => {
        if (size > maxMemberBytes) throw new Failure('input.too-large', `${name} in ${path} is too large`)
        return (await buffer(entry)).toString()
      }
      yield { name, read }
      entry.resume()
    }
  } finally {
    file.destroy()
  }
}
