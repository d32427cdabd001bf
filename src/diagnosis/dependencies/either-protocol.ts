/** Evaluates a call whose setting may not state its protocol, such as a host with a port. */
import type { Dependency, Resolution } from './dependency'
import { protocolOf } from './stages/port'

/** Without a stated protocol, the call is denied only if both TCP and UDP are. */
export function resolveEitherProtocol(
  dependency: Dependency,
  resolve: (dependency: Dependency) => Resolution,
): Resolution {
  const first = resolve(dependency)
  if (first.outcome.kind !== 'denied' || protocolOf(dependency) !== undefined) return first
  const udp = resolve({ ...dependency, protocol: 'UDP' })
  // A rule for UDP that lacks only its DNS rule is the better explanation.
  return udp.outcome.kind === 'denied' && udp.outcome.lacksDnsRule === undefined ? first : udp
}
