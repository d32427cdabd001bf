/** Reads the workloads that something else deploys, from the files that `alsoDeployed` lists. */

import { badArgument } from '#base/failure'
import { recordOf } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import { parseManifestText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { keyOfObject } from '#policies/files/policy-manifest'
import { isFile } from '../optional-files'
import { pathIn } from '../path-spelling'
import { progressFromOptions, type ReadOptions, readTreeFile, requireTextContent } from '../read-text'
import { createBoundary } from './boundary'
import { readSettings, settingsFileName } from './settings'

/** A policy in such a file would look like one of the repository. */
const usedKind = /^(?:Deployment|StatefulSet|DaemonSet|CronJob|Service|Namespace|IngressClass)$/

/** Returns the objects that `own` lacks. Each of `directories` can have settings. */
export async function readAlsoDeployed(
  directories: readonly string[],
  own: readonly RawObject[],
  options: ReadOptions,
): Promise<readonly RawObject[]> {
  const objects: RawObject[] = []
  for (const directory of directories)
    for (const name of (await readSettings(directory)).alsoDeployed)
      for (const object of await readListedFile(directory, name, options)) objects.push(object)
  const known = new Set(objects.length === 0 ? [] : own.map(keyOfObject))
  const further = objects.filter((object) => usedKind.test(object.kind) && !known.has(keyOfObject(object)))
  return [...new Map(further.map((object) => [keyOfObject(object), asManifest(object)])).values()]
}

async function readListedFile(directory: string, name: string, options: ReadOptions): Promise<readonly RawObject[]> {
  const file = pathIn(directory, name)
  const refusal = (problem: string): Error =>
    badArgument(escapeControlCharacters(`${pathIn(directory, settingsFileName)}: alsoDeployed has ${name}, ${problem}`))
  if (!createBoundary(directory).contains(file) || !isFile(file)) throw refusal('which is not a file in that directory')
  const text = requireTextContent(await readTreeFile(file, options, progressFromOptions(options)))
  const { value, findings, refusal: ofFile } = parseManifestText(text, file)
  // Without one of its documents, the file could lack the very peer that it is for.
  const error = ofFile ?? findings.find(({ severity }) => severity === 'error')
  if (error !== undefined) throw refusal(`which cannot be read: ${error.message}`)
  if (!value.some(({ kind }) => usedKind.test(kind))) throw refusal('which has no workload, Service or Namespace')
  return value
}

/** An export shows only a part of a cluster. With its UIDs, an object that it lacks would count as deleted. */
function asManifest(object: RawObject): RawObject {
  const { status: _, ...content } = object.value
  const { name, namespace, labels, annotations } = recordOf(content.metadata)
  return { ...object, value: { ...content, metadata: { name, namespace, labels, annotations } } }
}
