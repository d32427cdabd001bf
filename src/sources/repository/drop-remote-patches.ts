/** Removes the patches of remote objects from kustomizations, because Kustomize fails if a patch has no target. */

import { isRecord } from '#base/json'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { dirname } from '#system/paths'
import { pathIn } from '../path-spelling'
import { type LocalContents, parseDocuments, readDocuments } from './read-kustomizations'
import { listAt, valueAtPath } from './targets'

/** Removes the patches whose objects are missing. `supplied` are the remote objects that are available. */
export async function dropRemotePatches(
  contents: LocalContents,
  supplied: readonly RawRecord[],
): Promise<LocalContents> {
  const local = [...supplied, ...[...contents.kustomizations.values()].flatMap(generatedObjects)]
  for (const file of contents.resources) local.push(...(await readDocuments(file)).flatMap(withItems))
  // A patch can use the name that an object has after a base adds its prefix or suffix.
  const affixes = [...contents.kustomizations.values()]
    .flatMap(({ namePrefix, nameSuffix }) => [namePrefix, nameSuffix])
    .filter((affix) => typeof affix === 'string')
  const stemOf = (object: RawRecord): string =>
    affixes.reduce((name, affix) => name.replaceAll(affix, ''), String(valueAtPath(object, 'metadata', 'name')))
  const isLocal = (patch: RawRecord): boolean =>
    local.some((one) => one.kind === patch.kind && stemOf(one) === stemOf(patch))
  const kustomizations = new Map<string, RawRecord>()
  for (const [file, spec] of contents.kustomizations) {
    /** Returns the documents of a patch that apply to local objects, as inline patches. */
    const localPart = async (text: unknown, path: unknown): Promise<readonly string[]> => {
      const documents =
        typeof text === 'string' ? parseDocuments(text) : await readDocuments(pathIn(dirname(file), String(path)))
      return documents.filter(isLocal).map((one) => JSON.stringify(one))
    }
    const patches: unknown[] = []
    for (const entry of listAt(spec, 'patches').filter(isRecord)) {
      // A patch with an explicit target can match nothing.
      if (entry.target !== undefined) patches.push(entry)
      else for (const patch of await localPart(entry.patch, entry.path)) patches.push({ patch, options: entry.options })
    }
    const patchesStrategicMerge: string[] = []
    for (const entry of listAt(spec, 'patchesStrategicMerge').map(String))
      patchesStrategicMerge.push(...(await localPart(entry.includes('\n') ? entry : undefined, entry)))
    kustomizations.set(file, { ...spec, patches, patchesStrategicMerge })
  }
  return { ...contents, kustomizations }
}

function generatedObjects(spec: RawRecord): RawRecord[] {
  return Object.entries({ configMapGenerator: 'ConfigMap', secretGenerator: 'Secret' }).flatMap(([key, kind]) =>
    listAt(spec, key).map((generator) => ({ kind, metadata: { name: valueAtPath(generator, 'name') } })),
  )
}

function withItems(object: RawRecord): readonly RawRecord[] {
  return [object, ...listAt(object, 'items').filter(isRecord)]
}
