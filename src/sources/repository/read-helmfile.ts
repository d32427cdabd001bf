/** Reads the releases of a Helmfile. Portolan does not run Helmfile's templates, so a release that needs them is not checked. */

import { isRecord } from '#base/json'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import { dirname } from '#system/paths'
import { pathIn } from '../path-spelling'
import { digestFiles, digestOf } from '../render-cache'
import type { Boundary } from './boundary'
import type { SkippedUnit, Unit } from './find-units'
import { parseDocuments, readSmallFile } from './read-kustomizations'
import { type GitOpsTarget, listAt, ownerName, textAt, valueAtPath } from './targets'

/** The unit has one object for each release, which shows the checks that the release can supply absent objects. */
export type Helmfile = { readonly unit: Unit | SkippedUnit; readonly targets: ReadonlyMap<RawObject, GitOpsTarget> }

const placeholder = 'HELMFILE_TEMPLATE'
/** A line that has only a template action, such as a condition or a loop. */
const actionLine = /^[ \t]*(?:\{\{(?:(?!\}\}).)*\}\}[ \t]*)+$/gm
const knownFields =
  'name namespace chart version values set setString installed kubeContext apiVersions kubeVersion labels needs createNamespace wait waitForJobs timeout atomic force recreatePods cleanupOnFail historyMax verify devel hooks missingFileHandler disableValidation disableValidationOnInstall disableOpenAPIValidation skipDeps'.split(
    ' ',
  )

export async function readHelmfile(file: string, boundary: Boundary): Promise<Helmfile> {
  const name = boundary.nameOf(file)
  const written = ((await readSmallFile(file)) ?? '').replaceAll(/^[ \t]*#.*/gm, '')
  const documents = parseDocuments(written.replace(actionLine, '').replaceAll(/\{\{.*?\}\}/g, placeholder))
  const all = (key: string): readonly RawRecord[] => documents.flatMap((one) => listAt(one, key)).filter(isRecord)
  const hasLogic = written.search(actionLine) >= 0
  const targets = new Map<RawObject, GitOpsTarget>()
  for (const release of all('releases').filter(({ installed }) => installed !== false)) {
    const type = { apiVersion: 'helmfile.readthedocs.io/v1', kind: 'HelmfileRelease' }
    const value = { ...type, metadata: { name: String(release.name), namespace: textAt(release, 'namespace') } }
    const object = { ...type, value, origin: { file } }
    const target = await targetOf(release, object, all('repositories'), boundary)
    // The position of a template in the file is lost, so any change to the file can change a release that has one.
    const isTemplated = hasLogic || JSON.stringify(release).includes(placeholder)
    const blocker = 'its Helmfile uses templates; pass the output of helmfile template to --from -'
    targets.set(object, isTemplated ? { ...target, blocker, definition: [target.definition, written] } : target)
  }
  if (targets.size === 0 && /^(?:releases|bases|helmfiles):/m.test(written) && all('releases').length === 0) {
    const reason = 'its releases come from templates or other files; pass the output of helmfile template to --from -'
    return { unit: { name, reason, digest: digestOf(written) }, targets }
  }
  return { unit: { name, text: { value: [...targets.keys()], findings: [] } }, targets }
}

async function targetOf(
  release: RawRecord,
  object: RawObject,
  repositories: readonly RawRecord[],
  boundary: Boundary,
): Promise<GitOpsTarget> {
  const directory = dirname(object.origin.file)
  const chart = String(release.chart)
  const [, alias, rest = ''] = /^(oci:\/\/.*(?=\/)|[^/]+)\/(.*)$/.exec(chart) ?? []
  const source = repositories.find(({ name }) => name === alias)
  const repository = alias?.startsWith('oci://')
    ? alias
    : source && `${source.oci === true ? 'oci://' : ''}${source.url}`
  const values = listAt(release, 'values')
  const files = values.filter((one) => typeof one === 'string').map((one) => pathIn(directory, one))
  const texts: (string | undefined)[] = []
  for (const entry of values) {
    const path = pathIn(directory, String(entry))
    if (typeof entry !== 'string') texts.push(JSON.stringify(entry))
    else texts.push(boundary.contains(path) && !entry.endsWith('.gotmpl') ? await readSmallFile(path) : undefined)
  }
  const sets = [false, true].flatMap((isString) =>
    listAt(release, isString ? 'setString' : 'set').map((one) => ({
      name: String(valueAtPath(one, 'name')),
      value: valueAtPath(one, 'value'),
      isString,
    })),
  )
  const field = sets.some(({ value }) => value === undefined)
    ? 'set'
    : Object.keys(release).find((key) => !knownFields.includes(key))
  const unread = values.find((_entry, index) => texts[index] === undefined)
  const version = release.version === undefined ? undefined : String(release.version)
  return {
    owner: ownerName(object),
    path: repository === undefined ? boundary.nameOf(pathIn(directory, chart)) : undefined,
    ...(repository !== undefined && { chart: { name: rest, version, repository, origin: object.origin } }),
    cluster: textAt(release, 'kubeContext') ?? '',
    namespace: textAt(release, 'namespace'),
    isFluxKustomization: false,
    isRecursive: false,
    definition: [
      release,
      digestFiles(
        directory,
        files.filter((path) => boundary.containsAll(path)),
      ),
    ],
    release: {
      name: String(release.name),
      valueFiles: [],
      baseValues: texts.filter((text) => text !== undefined),
      values: '',
      parameters: sets.map((one) => ({ ...one, value: String(one.value) })),
      apiVersions: listAt(release, 'apiVersions').map(String),
      kubeVersion: textAt(release, 'kubeVersion'),
    },
    ...(unread !== undefined && { blocker: `its value file ${unread} is a template, or is not in the repository` }),
    ...(field !== undefined && { blocker: `Portolan does not apply its field ${field}` }),
  }
}
