/** Names a directory of policies in the same way in every checkout of its repository. */

import { existsSync } from 'node:fs'
import { errorCodeOf, errorMessageOf, Failure } from '#base/failure'
import { type Owner, ownerNamed } from '#policies/apply/ownership'
import { dirname, join, relative, resolve, resolveLinks } from '#system/paths'
import { readProgramOutput } from '#system/programs'

export async function readOwner(directory: string): Promise<Owner> {
  const path = resolveLinks(resolve(directory))
  const root = findCheckout(path)
  const remote = root === undefined ? undefined : await readRemote(root)
  if (root === undefined || remote === undefined) return ownerNamed(path)
  const inside = relative(root, path)
  return ownerNamed(inside === '' ? remote : `${remote}//${inside}`)
}

/**
 * Returns those of `others` whose directory has been moved or deleted, as far as the checkout of `directory` shows.
 * It knows nothing about another repository.
 */
export function findGoneOwners(directory: string, own: Owner, others: readonly string[]): readonly Owner[] {
  const path = resolveLinks(resolve(directory))
  const root = findCheckout(path) ?? dirname(path)
  const [remote] = own.text.split('//')
  const prefix = own.text === path ? `${root}/` : `${remote}//`
  return others
    .filter((text) => text.startsWith(prefix) && !existsSync(join(root, text.slice(prefix.length))))
    .map(ownerNamed)
}

function findCheckout(directory: string): string | undefined {
  if (existsSync(join(directory, '.git'))) return directory
  return dirname(directory) === directory ? undefined : findCheckout(dirname(directory))
}

/** Returns `origin`, or else the first remote. A failure must not fall back to the path, which is another owner. */
async function readRemote(root: string): Promise<string | undefined> {
  const args = ['config', '--local', '--get-regexp', '^remote\\..*\\.url$']
  const listing = await readProgramOutput('git', args, { cwd: root }).catch((error: unknown) => {
    // Git's status for a key that is not set
    if (errorCodeOf(error) === '1') return ''
    const reason = errorMessageOf(error).trim().split('\n').at(-1)
    throw new Failure(
      'system.command-failed',
      `the Git remote of ${root} names the owner of its policies, and git cannot read it: ${reason}`,
      error,
    )
  })
  const [, url] = /^remote\.origin\.url (.+)$/m.exec(listing) ?? /^\S+ (.+)$/m.exec(listing) ?? []
  return url && normalizeRemote(url.trim())
}

/** Gives the same text for the HTTPS and the SSH address of a repository, without any credentials. */
function normalizeRemote(url: string): string {
  const [, host = '', path = url] =
    /^[a-z+]+:\/\/(?:.*@)?([^/:]*)(?::\d+)?\/([^?#]*)/i.exec(url) ?? /^(?:[^/]*@)?([^/:]{2,}):(.*)$/.exec(url) ?? []
  const repository = path.replace(/^\/+|(?:\.git)?\/*$/g, '')
  return `${host.toLowerCase()}/${repository}`
}
