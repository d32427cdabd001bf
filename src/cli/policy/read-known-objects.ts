/** Reads the objects for a command on the lines: those that the user names, or else the manifests, or else the cluster. */

import { Failure } from '#base/failure'
import { escapeControlCharacters } from '#base/text'
import type { LoadedObjects } from '#cli/input/read-inputs-objects'
import type { Context } from '#diagnosis/context/context'
import { QueryError } from '#diagnosis/context/query-error'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { createAssessor } from '#policies/assessment/assess-cluster'
import { collectEvidence } from '#policies/assessment/collect-evidence'
import { knownObjectsOf } from '#policies/review/known-objects'
import type { KnownObjects } from '#policies/source/lines-setting'
import { findRoot } from '#sources/policies/find-root'
import type { ReadOptions } from '#sources/read-text'
import { relative } from '#system/paths'
import { buildQueryContext, type ContextFlags, readQueryObjects } from '../input/read-context'
import type { Io } from '../io'
import { namesObjects } from './names-objects'
import { type OwnObjectFlags, readOwnObjects } from './read-own-objects'

/** `manifests` is the result of `findManifests`. */
export type ObjectPlaces = Pick<ReadOptions, 'parse' | 'readBytes'> & {
  readonly directory: string
  readonly manifests: string | undefined
}

/** Only a command that cannot succeed without objects tries the current context of the kubeconfig. */
export async function readKnownObjects(
  io: Io,
  { directory, manifests, ...reading }: ObjectPlaces,
  flags: ContextFlags,
  isRequired: boolean,
): Promise<KnownObjects> {
  const readNamed = (): Promise<LoadedObjects> =>
    readQueryObjects(io, flags, { command: 'check', settingsOf: 'all', isOneCluster: true })
  const readCluster = async (): Promise<LoadedObjects | undefined> => {
    const objects = await orNothing(readNamed())
    if (objects?.live !== undefined)
      io.err(
        `note: no file has the labels of a named workload, so they were read from the context ${escapeControlCharacters(objects.live.context)}\n`,
      )
    return objects
  }
  const objects = namesObjects(flags)
    ? await readNamed()
    : ((await readManifests(manifests ?? directory, { ...flags, ...reading })) ??
      (isRequired ? await readCluster() : undefined))
  return knownObjectsAmong(io, flags, objects)
}

export async function knownObjectsAmong(
  io: Io,
  flags: ContextFlags,
  objects: LoadedObjects | undefined,
): Promise<KnownObjects> {
  // The workload that a line names can be in such a file.
  for (const { code, severity, origin, message } of objects?.findings ?? [])
    if ((code === 'source.unreadable-file' || code === 'manifest.broken-document') && severity !== 'info')
      io.err(`warning: ${escapeControlCharacters(`${origin?.file}: ${message}`)}\n`)
  return knownObjectsIn(await buildQueryContext(io, flags, { objects }))
}

export function knownObjectsIn(context: Context): KnownObjects {
  const collection = collectEvidence(
    context,
    { isUnrecorded: true, clock: Date.now() * 1000 },
    directoryOfCluster(context.cluster),
  )
  return knownObjectsOf(createAssessor(collection.finish([])))
}

/** A directory with only policies can be part of a repository that has the workloads. */
async function readManifests(directory: string, flags: OwnObjectFlags): Promise<LoadedObjects | undefined> {
  const own = await orNothing(readOwnObjects(directory, flags))
  if (own !== undefined) return own.objects
  const root = await findRoot(directory)
  return relative(root, directory) === '' ? undefined : (await orNothing(readOwnObjects(root, flags)))?.objects
}

/** The command then says what it could not check. */
function orNothing<Value>(reading: Promise<Value>): Promise<Value | undefined> {
  return reading.catch((error: unknown) =>
    error instanceof Failure || error instanceof QueryError ? undefined : Promise.reject(error),
  )
}
