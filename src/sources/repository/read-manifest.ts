/** Reads a file of a source tree, which can also be a data file, a template or an encrypted file. */

import { Failure } from '#base/failure'
import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { kindTable } from '#objects/manifests/kind-table'
import { type ParsedText, parseManifestText } from '#objects/manifests/parse-text'
import { platformKinds } from '#objects/manifests/platform-kinds'
import { referenceKinds } from '#objects/manifests/reference-kinds'
import { splitYaml } from '#objects/manifests/text/split-yaml'
import type { Gap } from '#objects/model/gap'
import { isKustomization } from '#policies/files/policy-manifest'
import { basename } from '#system/paths'
import type { DecodedInput } from '../decode-text'
import { sourceFinding } from '../findings'
import type { Progress } from '../progress'
import { type ReadOptions, readTreeFile } from '../read-text'
import type { ReadBytes } from '../tree-reader'
import type { Unit } from './find-units'
import { isCheckedKind } from './follow-targets'

export type ManifestReader = { readonly options: ReadOptions; readonly progress: Progress }

/** `templateGaps` are apart from `gaps`, because a check of each unit by itself only names a template. */
export type Manifest = ParsedText & Pick<Unit, 'templateGaps' | 'encodingProblem'>

/** Go templates, and the placeholders of envsubst and sed scripts. */
export const placeholder = /\{\{|\$\{|@[A-Z_]+@/

/**
 * Reads the objects of one file.
 * Data files, templates and encrypted files are normal in a source tree, and are not findings.
 */
export function readManifest(path: string, reader: ManifestReader): Promise<Manifest> {
  const { readBytes } = reader.options
  if (readBytes === undefined) return readAnew(path, reader)
  return getOrAdd(knownManifests(readBytes), path, () => readAnew(path, reader))
}

/** A reader returns a file as it first found it. A write reads a tree with one reader for its policies, and then for its workloads. */
const knownManifests = memoize((_readBytes: ReadBytes) => new Map<string, Promise<Manifest>>())

async function readAnew(path: string, { options, progress }: ManifestReader): Promise<Manifest> {
  const unreadable = (reason: string, isNote = false): ParsedText => {
    const finding = sourceFinding('source.unreadable-file', {
      message: `the file is skipped: ${reason}`,
      origin: { file: path },
    })
    return { value: [], findings: [isNote ? { ...finding, severity: 'info' } : finding] }
  }
  try {
    const { decoded } = await readTreeFile(path, options, progress)
    if (decoded.kind === 'foreign')
      return isManifest(decoded.excerpt ?? '') ? unreadable(`it ${decoded.message}`) : { value: [], findings: [] }
    const { text, skipped } = withoutEncrypted(decoded.text, path)
    if (isMisnamedKustomization(path, text))
      return unreadable(`on Linux, Kustomize needs the name ${basename(path).toLowerCase()}, in lowercase`)
    if (!isManifest(text)) return { value: [], findings: skipped }
    const parsed = (options.parse ?? parseManifestText)(text, path)
    const isBroken = ({ code }: Finding): boolean => code === 'manifest.broken-document'
    if (placeholder.test(text) && (parsed.refusal !== undefined || parsed.findings.some(isBroken)))
      return { value: [], findings: templateNotes(text, path), templateGaps: gapsOfTemplate(text, path) }
    if (parsed.refusal?.reason === 'broken')
      return mayAffectNetwork(text)
        ? { ...unreadable(parsed.refusal.message), gaps: parsed.gaps ?? [] }
        : unreadable(parsed.refusal.message, true)
    return {
      ...parsed,
      encodingProblem: encodingProblemOf(decoded),
      findings: [
        ...parsed.findings.filter(
          (one) => isBroken(one) || ['manifest.duplicate-key', 'manifest.no-kind'].includes(one.code),
        ),
        ...skipped,
      ],
    }
  } catch (error) {
    if (error instanceof Failure) return unreadable(error.message)
    throw error
  }
}

const encryptedValue = 'ENC[AES256_GCM'

/** Leaves out the documents that SOPS has encrypted, and keeps the line numbers of the others. `skipped` names the workloads and policies among them. */
function withoutEncrypted(
  whole: string,
  file: string,
): { readonly text: string; readonly skipped: readonly Finding[] } {
  if (!whole.includes(encryptedValue)) return { text: whole, skipped: [] }
  const parts = whole.split(/(?=^---)/m)
  const isEncrypted = (part: string): boolean => part.includes(encryptedValue)
  const kinds = parts
    .filter(isEncrypted)
    .flatMap(kindsIn)
    .filter((kind) => kindTable.has(kind) && isCheckedKind(kind))
  return {
    text: parts.map((part) => (isEncrypted(part) ? part.replaceAll(/.+/g, '') : part)).join(''),
    skipped: [...new Set(kinds)].map((kind) =>
      sourceFinding('source.unreadable-file', {
        message: `a ${kind} in this file is skipped: SOPS has encrypted it`,
        hint: 'encrypt only Secrets, or decrypt the file and pass the result',
        origin: { file },
      }),
    ),
  }
}

/** Returns why Kustomize 5 cannot read a file that kubectl reads. It takes only the first document of UTF-16. */
function encodingProblemOf({ text, encoding }: DecodedInput & { readonly kind: 'text' }): string | undefined {
  return encoding !== 'utf-8' && splitYaml(text).length > 1
    ? 'is UTF-16 with several documents; write it as UTF-8'
    : undefined
}

/** True for a kustomization whose name has the wrong letter case. A Kustomization of Flux has none of these keys. */
export function isMisnamedKustomization(path: string, text: string): boolean {
  const hasName = !isKustomization(path) && isKustomization(path.toLowerCase())
  return hasName && /^\ufeff?(?:resources|bases|components|helmCharts):/m.test(text)
}

/** True if the text has a kind that Portolan reads, or no recognizable kind at all. */
function mayAffectNetwork(text: string): boolean {
  const kinds = [...text.matchAll(/\bkind["']?: *["']?(\w+)/g)].map(([, kind = '']) => kind)
  const isRead = (kind: string): boolean =>
    [kindTable, platformKinds, referenceKinds].some((table) => table.has(kind)) ||
    /^[a-z]|Policy$|List$|^(?:HelmRelease|Kustomization|Application(?:Set)?)$/.test(kind)
  return kinds.length === 0 || kinds.some(isRead)
}

/** Returns a note for a template that is not valid YAML, if it has a kind that Portolan checks or that deploys others. */
function templateNotes(text: string, file: string): readonly Finding[] {
  const kind = kindsIn(text).find((one) => isCheckedKind(one) || /^Application(?:Set)?$/.test(one))
  if (kind === undefined) return []
  return [
    sourceFinding('source.unresolved-variable', {
      message: `the ${kind} in this file is not checked: the file is a template, and is not valid YAML`,
      origin: { file },
      hint: 'render the file, and pass the result to --from -',
    }),
  ]
}

/** Returns what a template hides from policy queries. An ApplicationSet can deploy policies and workloads to any namespace. */
function gapsOfTemplate(text: string, file: string): readonly Gap[] {
  const gap = (kind: string, message: string): Gap => ({
    reason: 'unsupported',
    isTemplate: true,
    kind,
    origin: { file },
    message,
    hint: 'render what it deploys, and pass the result instead',
  })
  const kinds = kindsIn(text)
  if (kinds.includes('ApplicationSet'))
    return [
      gap('NetworkPolicy', `the policies that the templated ApplicationSet in ${file} deploys are not read`),
      gap('Deployment', `the workloads that the templated ApplicationSet in ${file} deploys are not read`),
    ]
  return kinds
    .filter((kind) => kindTable.has(kind) && kind.endsWith('NetworkPolicy'))
    .map((kind) => gap(kind, `a ${kind} in the template ${file} is not read`))
}

export function kindsIn(text: string): readonly string[] {
  return [...new Set([...text.matchAll(/^kind: *(\w+)/gm)].map(([, kind = '']) => kind))]
}

/**
 * True if the text looks like Kubernetes objects.
 * Other tools use the same keys, and their documents can quote manifests, so only the outermost `kind` is tested.
 */
export function isManifest(text: string): boolean {
  if (!/\bapiVersion["']?\s*:/.test(text) || !/\b(?:metadata|items)["']?\s*:/.test(text)) return false
  const pattern =
    /^\s*[[{]/.test(text) || /^(?:--- +)?\{/m.test(text)
      ? /()\bkind"?\s*:\s*["']?([\w-]+)/g
      : /^( *)["']?kind["']?:\s*["']?([\w-]+)/gm
  const found = [...text.matchAll(pattern)].map(([, indent = '', kind = '']) => ({ depth: indent.length, kind }))
  const outermost = found.reduce((min, { depth }) => Math.min(min, depth), Number.POSITIVE_INFINITY)
  // A document with the other fields of an object has lost its kind.
  if (found.length === 0 || outermost > 0)
    if ([/^apiVersion: *["']?(?:[\w.-]+\/)?v\d/m, /^metadata:/m, /^spec:/m].every((field) => field.test(text)))
      return true
  return found.some(
    ({ depth, kind }) => depth === outermost && (/^[A-Z]/.test(kind) || lowercaseKinds.has(kind.toLowerCase())),
  )
}

const lowercaseKinds = new Set([...kindTable.keys()].map((kind) => kind.toLowerCase()))
