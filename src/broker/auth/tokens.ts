/** Bearer tokens, their scopes, and constant-time lookup. */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import { badArgument } from '#base/failure'
import { joinWithLimit } from '#base/text'

export type Scope = 'read' | 'ingest' | 'admin'

export type ConfiguredToken = {
  /** The variable or file that supplied the token, so that messages can name it without printing it. */
  readonly source: string
  readonly value: string
  readonly scopes: readonly Scope[]
}

export type TokenRegistry = {
  /** True when no token is configured, which allows every request. */
  readonly isOpen: boolean
  readonly warnings: readonly string[]
  /** Returns the token's scopes, or undefined for an unknown token. */
  readonly scopesOf: (token: string) => readonly Scope[] | undefined
}

/** kguardian's token variables. Portolan has no supply-chain routes, so that token grants no scope. */
export const scopesByTokenVariable: Readonly<Record<string, readonly Scope[]>> = {
  BROKER_TOKEN_READ: ['read'],
  BROKER_TOKEN_INGEST: ['ingest', 'read'],
  BROKER_TOKEN_SUPPLYCHAIN: [],
  BROKER_TOKEN_ADMIN: ['admin', 'ingest', 'read'],
  BROKER_AUTH_TOKEN: ['ingest', 'read'],
}

export const scopesByTokenFlag: Readonly<Record<Scope, readonly Scope[]>> = {
  read: ['read'],
  ingest: ['ingest', 'read'],
  admin: ['admin', 'ingest', 'read'],
}

export const tokenScopes = Object.keys(scopesByTokenFlag) as readonly Scope[]

export function createToken(): string {
  return randomBytes(20).toString('hex')
}

export function tokensOfEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
): readonly ConfiguredToken[] {
  return Object.entries(scopesByTokenVariable).flatMap(([source, scopes]) => {
    const value = environment[source]?.trim() ?? ''
    return value === '' ? [] : [{ source, value, scopes }]
  })
}

const shortest = 16

export function buildTokenRegistry(given: readonly ConfiguredToken[]): TokenRegistry {
  refuseDoubles(given)
  refuseUnsendable(given)
  const known = given.map(({ value, scopes }) => ({ digest: digestOf(value), scopes }))
  return {
    isOpen: given.length === 0,
    warnings: given
      .filter(({ value }) => value.length < shortest)
      .map(({ source }) => `${source} has fewer than ${shortest} characters and can be guessed; use a longer one`),
    scopesOf: (token) => {
      const digest = digestOf(token)
      // Compare against every token, so that timing does not reveal a near match.
      let found: readonly Scope[] | undefined
      for (const one of known) if (timingSafeEqual(one.digest, digest)) found = one.scopes
      return found
    },
  }
}

/** Hashing gives every token the same length, which `timingSafeEqual` requires. */
function digestOf(token: string): Uint8Array {
  return createHash('sha256').update(token).digest()
}

function refuseDoubles(given: readonly ConfiguredToken[]): void {
  for (const { source, value } of given) {
    const others = given.filter((other) => other.source !== source && other.value === value)
    if (others.length === 0) continue
    const sources = [source, ...others.map((other) => other.source)]
    throw badArgument(`${joinWithLimit(sources)} have the same token; use a different token for each scope`)
  }
}

function refuseUnsendable(given: readonly ConfiguredToken[]): void {
  for (const { source, value } of given) {
    if (/^[\x21-\x7e]+$/.test(value)) continue
    throw badArgument(
      `${source} has characters that an Authorization header cannot carry; use printable ASCII without spaces`,
    )
  }
}
