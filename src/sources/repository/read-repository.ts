/** Reads each deployable unit of a directory tree. A unit that cannot be read does not stop the others. */
import { availableParallelism } from 'node:os'
import { dirname, relative } from 'node:path'
import { Failure } from '#base/failure'
import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type ParsedText, parseManifestText } from '#manifests/parse-text'
import { isRecord, type RawObject } from '#manifests/text/raw-object'
import { sourceFinding } from '../findings'
import type { Progress } from '../progress'
import { type ReadOptions, readPath } from '../read-text'
import { renderDirectory } from '../render-directory'
import { applyGitOps } from './apply-gitops'
import type { Layout, RenderRoot, Unit } from './find-units'

export type SkippedUnit = { readonly name: string; readonly reason: string }
export type Repository = { readonly units: readonly Unit[]; readonly skipped: readonly SkippedUnit[] }

/** Go templates, and the placeholders of envsubst and sed scripts. */
const placeholder = /\{\{|\$\{|@[A-Z_]+@/

type Reader = { readonly directory: string; readonly options: ReadOptions; readonly progress: Progress }
type File = { readonly path: string; readonly text: ParsedText }

export async function readRepository(layout: Layout, reader: Reader): Promise<Repository> {
  const results: (Unit | SkippedUnit)[] = []
  const queue = layout.roots.entries()
  const work = async (): Promise<void> => {
    for (const [index, root] of queue) {
      reader.progress.tell(() => `rendering ${dirname(root.file)} (${index + 1} of ${layout.roots.length})`)
      results[index] = await render(root, layout, reader)
    }
  }
  await Promise.all(Array.from({ length: Math.min(8, availableParallelism()) }, work))
  const files: File[] = []
  for (const path of layout.plainFiles) files.push({ path, text: await readManifest(path, reader) })
  const used = files.filter(({ text }) => text.value.length + text.findings.length > 0)
  return {
    units: applyGitOps([...plainUnits(used, reader.directory), ...results.filter((one) => 'text' in one)]),
    skipped: results.filter((one) => 'reason' in one),
  }
}

async function render({ file, blocker }: RenderRoot, layout: Layout, reader: Reader): Promise<Unit | SkippedUnit> {
  const name = relative(reader.directory, dirname(file)) || '.'
  if (blocker !== undefined) return { name, reason: blocker }
  try {
    const text = await renderDirectory(file, reader.options.namespace)
    const sources: RawObject[] = []
    for (const path of layout.sourcesOf(file)) sources.push(...(await readManifest(path, reader)).value)
    const byName = groupBy(sources, (object) => `${object.kind} ${metadataOf(object).name}`)
    const value = text.value.map((object) => {
      const [source, ...others] = byName.get(`${object.kind} ${metadataOf(object).name}`) ?? []
      return source === undefined || others.length > 0 ? object : { ...object, origin: source.origin }
    })
    return { name, text: { ...text, value, findings: text.findings.filter(({ severity }) => severity !== 'info') } }
  } catch (error) {
    if (error instanceof Failure) return { name, reason: error.message }
    throw error
  }
}

/** Data files, templates and encrypted files are normal in a source tree, and are not findings. */
async function readManifest(path: string, { options, progress }: Reader): Promise<ParsedText> {
  const nothing = { value: [], findings: [] }
  const unreadable = (reason: string): ParsedText => {
    const finding = sourceFinding('source.unreadable-file', {
      message: `the file is skipped: ${reason}`,
      origin: { file: path },
    })
    return { value: [], findings: [finding] }
  }
  try {
    const { decoded } = await readPath(path, options, progress)
    if (decoded.kind !== 'text') return nothing
    const { text } = decoded
    if (
      !/^[\s{]*"?apiVersion"?:/m.test(text) ||
      !/\bkind"?:\s*["']?[A-Z]/.test(text) ||
      text.includes('ENC[AES256_GCM')
    )
      return nothing
    const parsed = parseManifestText(text, path)
    const isBroken = ({ code }: Finding): boolean => code === 'manifest.broken-document'
    if (placeholder.test(text) && (parsed.refusal !== undefined || parsed.findings.some(isBroken))) return nothing
    if (parsed.refusal?.reason === 'broken') return unreadable(parsed.refusal.message)
    return { ...parsed, findings: parsed.findings.filter(isBroken) }
  } catch (error) {
    if (error instanceof Failure) return unreadable(error.message)
    throw error
  }
}

/** Files are one unit unless two of them define the same object. Then they are alternatives, split by directory. */
function plainUnits(files: readonly File[], directory: string, name = '.'): readonly Unit[] {
  if (files.length === 0) return []
  const keys = files.flatMap(({ text }) => [...new Set(text.value.filter(isNetworkObject).map(identityOf))])
  if (files.length === 1 || new Set(keys).size === keys.length) {
    const texts = files.map(({ text }) => text)
    const text = {
      value: texts.flatMap(({ value }) => value),
      findings: texts.flatMap(({ findings }) => findings),
      gaps: texts.flatMap(({ gaps = [] }) => gaps),
    }
    return [{ name: name === '.' ? 'plain manifests' : name, text }]
  }
  const depth = name === '.' ? 0 : name.split('/').length
  const partsOf = ({ path }: File): readonly string[] => relative(directory, path).split(/[\\/]/)
  const isFlat = files.every((file) => partsOf(file).length <= depth + 1)
  const groups = groupBy(files, (file) =>
    partsOf(file).length <= depth + 1 && !isFlat
      ? name
      : partsOf(file)
          .slice(0, depth + 1)
          .join('/'),
  )
  return [...groups].flatMap(([child, own]) => plainUnits(own, directory, child))
}

function isNetworkObject({ kind }: RawObject): boolean {
  return /(?:^Service|^Pod|Deployment|Set|Job|Policy|Ingress|Route|Namespace|ConfigMap)$/.test(kind)
}

function identityOf(object: RawObject): string {
  const { namespace = 'default', name } = metadataOf(object)
  return `${object.kind} ${namespace}/${name}`
}

function metadataOf({ value: { metadata } }: RawObject): { readonly namespace?: unknown; readonly name?: unknown } {
  return isRecord(metadata) ? metadata : {}
}
