/** Decides for every command whether a directory is a repository with units, or one set of objects. */

import { existsSync, readdirSync } from 'node:fs'
import { kindTable } from '#objects/manifests/kind-table'
import type { ParsedText } from '#objects/manifests/parse-text'
import { absolutePathOf, basename, dirname, relative } from '#system/paths'
import { isBundleDirectory } from '../bundle/open-bundle'
import { pathIn } from '../path-spelling'
import { kindOfPath, progressFromOptions } from '../read-text'
import { isRenderRoot } from '../render-directory'
import { isTemplate } from './apply-gitops'
import { findGitRoot } from './boundary'
import { findDependencies } from './chart-dependencies'
import { findUnits, isSideline } from './find-units'
import { findNamespace } from './place-objects'
import { isRemote } from './read-kustomizations'
import { createRemoteInputs } from './remote-inputs'
import { settingsFileName } from './settings'
import { valueAtPath } from './targets'

/** Whether the files show that the path is a repository. A single kustomization or chart is otherwise read as one cluster. */
export async function isRepository(path: string): Promise<boolean> {
  if (path === '-' || (await kindOfPath(path)) !== 'folder') return false
  const isUntrusted = process.env.PORTOLAN_UNTRUSTED === '1'
  if (existsSync(pathIn(path, settingsFileName))) return true
  if (!isUntrusted && (await isBundleDirectory(path))) return false
  if (existsSync(pathIn(path, '.git'))) return true
  // Only a repository is rendered from a copy.
  if (isUntrusted && readdirSync(path).some(isRenderRoot)) return true
  const layout = await findUnits(path)
  const { roots, plainFiles, helmfiles, outerLinks, boundary } = layout
  const top = roots.find(({ file }) => absolutePathOf(dirname(file)) === absolutePathOf(path))
  if (top === undefined) return roots.length + helmfiles.length + outerLinks.length > 0
  if (basename(top.file) === 'Chart.yaml') {
    if (!boundary.containsAll(path) || existsSync(pathIn(path, 'ci'))) return true
    const remote = await createRemoteInputs({}, progressFromOptions({}))
    return (await findDependencies(path, { boundary, remote })).additions.length > 0
  }
  if (findGitRoot(path) !== undefined) return false
  // Without Git, only other manifests show that the kustomization is at the root of a repository.
  const hasSubdirectories = layout.includesOf(top.file).some((file) => /^[^.:]+\//.test(boundary.nameOf(file)))
  const isSelfContained = [...layout.includesOf(top.file), ...layout.dataFilesOf(top.file)].every(
    (file) => isRemote(file) || boundary.contains(file),
  )
  return (
    isSelfContained &&
    (roots.length + plainFiles.length + outerLinks.length > 1 || (top.isIncomplete === true && hasSubdirectories))
  )
}

const gitOpsKinds = ['HelmRelease', 'Kustomization', 'Application']

/** Whether the objects of a plain directory show a source tree, with alternatives, data files, tests or templates. */
export async function isSourceTree(
  directory: string,
  { value: objects, findings, gaps = [] }: ParsedText,
): Promise<boolean> {
  if (objects.some(({ value }) => valueAtPath(value, 'metadata', 'uid') ?? valueAtPath(value, 'status', 'podIP')))
    return false
  const known = objects.filter(({ kind }) => kindTable.has(kind))
  const identities = known.map(({ kind, value }) =>
    JSON.stringify([
      kind,
      valueAtPath(value, 'metadata', 'namespace') ?? 'default',
      valueAtPath(value, 'metadata', 'name') ?? value,
    ]),
  )
  const isAside = (file: string): boolean => isSideline(relative(directory, dirname(file)))
  const hasSigns =
    findings.some(({ code }) => code === 'source.unreadable-file') ||
    objects.some((one) => gitOpsKinds.includes(one.kind) || (one.kind.endsWith('Policy') && isTemplate(one))) ||
    [...known, ...gaps].some(({ origin }) => origin !== undefined && isAside(origin.file)) ||
    new Set(identities).size < identities.length ||
    findNamespace(objects) !== undefined
  return hasSigns && (await findUnits(directory)).roots.length === 0
}
