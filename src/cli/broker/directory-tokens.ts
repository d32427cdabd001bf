/** Takes the broker's tokens from its data directory, and creates those that it lacks. */

import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { errorMessageOf, Failure } from '#base/failure'
import { type ConfiguredToken, createToken, scopesByTokenFlag, tokenScopes } from '#broker/auth/tokens'
import { join } from '#system/paths'
import { restrictToOwner } from '#system/private-path'
import { readToken } from './read-token'

export function tokensOfDirectory(directory: string): readonly ConfiguredToken[] {
  return tokenScopes.map((scope) => {
    const path = join(directory, `${scope}.token`)
    if (!existsSync(path)) writeToken(directory, path)
    return { source: path, value: readToken('data', path), scopes: scopesByTokenFlag[scope] }
  })
}

function writeToken(directory: string, path: string): void {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    restrictToOwner(directory)
    writeFileSync(path, `${createToken()}\n`, { mode: 0o600, flag: 'wx', flush: true })
  } catch (error) {
    throw new Failure(
      'usage.bad-argument',
      `cannot create the token ${path}: ${errorMessageOf(error)}\nSet BROKER_TOKEN_READ and BROKER_TOKEN_INGEST, or add --insecure.`,
      error,
    )
  }
}
