/** Reads the files of a kustomization that only lists them. Kustomize would print the same objects, and takes far longer. */

import { readFileSync } from 'node:fs'
import { recordOf } from '#base/json'
import type { ParsedText } from '#objects/manifests/parse-text'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import type { RepositoryLayout } from './find-units'
import { type LocalContents, pathFrom } from './read-kustomizations'
import type { Manifest } from './read-manifest'
import { listAt } from './targets'

export type ListedTree = {
  readonly specs: LocalContents['kustomizations']
  readonly layout: RepositoryLayout
  readonly read: (path: string) => Promise<Manifest>
}

/** Kustomize unpacks a list, and obeys its own annotations. Portolan leaves out what SOPS has encrypted. */
const specialText = /kind["']?\s*:\s*["']?\w*List\b|config\.kubernetes\.io\/|ENC\[/

/** `entries` are resources of the kustomization `file`. Returns undefined if Kustomize may change or refuse an object. */
export async function readListed(
  file: string,
  entries: readonly unknown[],
  tree: ListedTree,
): Promise<ParsedText | undefined> {
  const { readBytes = readFileSync } = tree.layout
  const value: RawObject[] = []
  for (const path of filesOf(file, entries, tree, [file])) {
    if (path === undefined) return undefined
    const { value: objects, findings, gaps = [], encodingProblem } = await tree.read(path)
    const isClean = objects.length > 0 && findings.length + gaps.length === 0 && encodingProblem === undefined
    if (!isClean || !objects.every(staysAsWritten) || specialText.test(readBytes(path).toString())) return undefined
    value.push(...objects)
  }
  return new Set(value.map(printIdentity)).size === value.length ? { value, findings: [] } : undefined
}

/** It has undefined in place of a kustomization that does more than list resources. A file that is listed twice comes twice. */
function filesOf(
  file: string,
  entries: readonly unknown[],
  tree: ListedTree,
  above: readonly string[],
): readonly (string | undefined)[] {
  return entries.flatMap((entry) => {
    const path = pathFrom(file, String(entry))
    const base = tree.layout.fileAt(path)
    if (base === undefined) return path
    const spec = tree.specs.get(base)
    const resources = listAt(spec, 'resources')
    const isPlain = onlyLists(spec) && resources.length > 0 && !above.includes(base)
    return isPlain ? filesOf(base, resources, tree, [...above, base]) : undefined
  })
}

export function onlyLists(spec: RawRecord | undefined): boolean {
  if (spec === undefined) return false
  const { apiVersion = kustomizeVersion, kind = 'Kustomization', metadata: _name, resources: _list, ...others } = spec
  return apiVersion === kustomizeVersion && kind === 'Kustomization' && Object.keys(others).length === 0
}

const kustomizeVersion = 'kustomize.config.k8s.io/v1beta1'

/** Kustomize refuses an object without a name, and turns each annotation into a string. */
function staysAsWritten({ value }: RawObject): boolean {
  const { name, annotations } = recordOf(value.metadata)
  return name !== '' && [name, ...Object.values(recordOf(annotations))].every((one) => typeof one === 'string')
}

function printIdentity(object: RawObject): string {
  const { kind, namespace, name } = identityOf(object)
  return `${kind} ${namespace} ${name}`
}

/** Kustomize takes an absent namespace for `default`. */
export function identityOf({ kind, value }: RawObject): Readonly<Record<'kind' | 'namespace' | 'name', string>> {
  const { namespace, name } = recordOf(value.metadata)
  return { kind, namespace: String(namespace || 'default'), name: String(name) }
}
