/** Says why a call to Hubble failed. grpc-js passes the errors of sockets and of TLS only as text. */
import { type StatusObject, status } from '@grpc/grpc-js'

const certificateFlags = '--hubble-tls-secret or --hubble-tls-dir'

const transportCauses: readonly (readonly [RegExp, string])[] = [
  [/ENOENT/, 'the socket does not exist; check that Hubble is enabled on this node'],
  [/EACCES/, 'this user may not open the socket; run the agent as root'],
  [/ECONNREFUSED/, 'the connection was refused; check the port, and that Hubble or the port-forward is running'],
  [/Name resolution failed|ENOTFOUND/, 'its name does not resolve; check that Hubble Relay is enabled'],
  [/ENETUNREACH|EHOSTUNREACH|ETIMEDOUT/, 'the address is unreachable'],
  [/wrong version number|packet length too long/, 'the server does not use TLS; remove tls:// and the TLS flags'],
  [
    /before secure TLS connection/,
    'it closed the connection before the TLS handshake; check that it runs and uses TLS',
  ],
  [/alert certificate required/, `the server requires a client certificate; add ${certificateFlags}`],
  [/alert (unknown ca|bad certificate|certificate|decrypt)/, 'the server rejected the client certificate'],
  [/certificate has expired/, 'its certificate has expired'],
  [
    /self.signed certificate|unable to (verify|get local issuer)|certificate signature failure/,
    `its certificate is not signed by a known CA; supply its ca.crt with ${certificateFlags}`,
  ],
]

export type CallState = { readonly isTls: boolean; readonly hasAnswered: boolean }

export function explainGrpcError(
  { code, details }: Pick<StatusObject, 'code' | 'details'>,
  { isTls, hasAnswered }: CallState,
): string {
  if (code === status.OK) return 'the server ended the stream, as Relay does when it reaches no node; check its log'
  if (code === status.UNIMPLEMENTED) return 'the server is not Hubble: it lacks the gRPC service observer.Observer'
  if (code === status.DEADLINE_EXCEEDED) return 'it does not answer; check that no network policy blocks the agent'
  const text = details
    .replace(/^No connection established\. Last error: (Error: )?/, '')
    .replace(/\.? Resolution note:.*/s, '')
    .replace(/ \(\d{4}-[^)]*\)/, '')
    .trim()
  const names = /does not match certificate's altnames: (.*)/.exec(text)?.[1]
  if (names !== undefined) return `its certificate is for another name (${names.trim()}); set --hubble-server-name`
  const known = transportCauses.find(([pattern]) => pattern.test(text))?.[1]
  if (known !== undefined) return known
  const isTransport = code === status.UNAVAILABLE || code === status.INTERNAL || code === status.CANCELLED
  if (!isTransport) return `${status[code]}: ${text}`
  if (hasAnswered) return `the connection broke (${text})`
  return isTls
    ? `the server closed the connection (${text}); check the client certificate in ${certificateFlags}`
    : `the server does not speak plain gRPC (${text}); check the port, or for TLS add ${certificateFlags}`
}
