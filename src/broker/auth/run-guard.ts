/** The guard of a server that a command runs on loopback, which every other user of the machine can reach too. */

import { type AccessGuard, isLoopbackName } from './access'
import { buildTokenRegistry, createToken, scopesByTokenFlag } from './tokens'

/** Creates a token for one run. Put it into the fragment of the printed URL, which a browser sends to no server. */
export function createRunGuard(): { readonly guard: AccessGuard; readonly token: string } {
  const token = createToken()
  const tokens = buildTokenRegistry([
    { source: 'the token of this run', value: token, scopes: scopesByTokenFlag.admin },
  ])
  return { guard: { tokens, hostsAllowed: isLoopbackName }, token }
}
