/** Finds the repositories of both sides of a change, so that neither reads the files of the other. */

import { existsSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { badArgument } from '#base/failure'
import { join, relative, resolve } from '#system/paths'
import { isDirectory } from '../optional-files'
import { rejectUnreachable } from '../policy-directory'
import { findGitRoot, isWithin, realPathOf } from '../repository/boundary'
import type { BaseSettings } from '../repository/open-repository'
import { readSettings } from '../repository/settings'
import { manifestPathsOf } from './cluster/manifest-paths'
import { readMarker } from './cluster/marker'
import { findRoot } from './find-root'

/** `root` is absolute. `without` is the other side, if that is below it. */
export type Tree = { readonly directory: string; readonly root: string; readonly without?: string | undefined }

/** `baseSettings` is set if the change edits the settings. Both sides are then read with it. */
export type TreePair = { readonly base: Tree; readonly head: Tree; readonly baseSettings: BaseSettings | undefined }

export async function pairTrees(base: string, head: string): Promise<TreePair> {
  for (const path of [base, head]) await rejectUnreachable(path)
  if (!isDirectory(base))
    throw badArgument(
      [
        `--base ${base} is not a directory. Check the base out, and then use --base ../base:`,
        '  git worktree add --detach ../base REVISION',
      ].join('\n'),
    )
  const baseRoot = await findRoot(base)
  const headRoot = await findRoot(head)
  const inner = relative(headRoot, head)
  // The change can add the directory of a cluster whose manifests the base has.
  const hasCluster = (): boolean =>
    existsSync(join(base, inner)) ||
    manifestPathsOf(join(base, inner), readMarker(head), base).some((path) => resolve(path) !== baseRoot)
  const isWholeCheckout = baseRoot === resolve(base) && (findGitRoot(base) === baseRoot || hasCluster())
  const directory = isWholeCheckout ? join(base, inner) : base
  if ([base, directory].some((one) => realPathOf(one) === realPathOf(head)))
    throw badArgument(`--base ${base} is the reviewed directory; name its version before the change`)
  if (!existsSync(head) && !(isWholeCheckout && existsSync(directory)))
    throw badArgument(`${head} does not exist; correct the path`)
  // Anything but two checkouts is the output of a pipeline, which has nothing to do with the files around it.
  const areCheckouts = baseRoot !== headRoot && relative(baseRoot, directory) === inner
  const before = { directory, root: areCheckouts ? baseRoot : resolve(base) }
  const after = { directory: head, root: areCheckouts ? headRoot : resolve(head) }
  const baseSettings = await settingsForBoth(before.root, after.root)
  return { base: withoutOther(before, after), head: withoutOther(after, before), baseSettings }
}

/**
 * Returns the base's settings with the head's further paths, if the change edits the settings.
 * Any other new setting could hide a file or allow a host.
 */
async function settingsForBoth(base: string, head: string): Promise<BaseSettings | undefined> {
  const before = await readSettings(base)
  const after = await readSettings(head)
  if (isDeepStrictEqual(before, after)) return undefined
  const paths = before.paths.length === 0 ? [] : [...new Set([...before.paths, ...after.paths])]
  return { directory: base, settings: { ...before, paths } }
}

function withoutOther(tree: Tree, other: Tree): Tree {
  return isWithin(tree.root, other.root) ? { ...tree, without: relative(tree.root, other.root) } : tree
}

/** Maps each path in the repository to the base's version of that file, and leaves out what the change adds. */
export function pathsInBase(
  paths: readonly string[] | undefined,
  base: Tree,
  head: Tree,
): readonly string[] | undefined {
  return paths
    ?.map((file) => (isWithin(head.root, file) ? join(base.root, relative(head.root, file)) : file))
    .filter((file) => existsSync(file))
}
