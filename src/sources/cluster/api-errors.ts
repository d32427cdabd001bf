/** Classifies errors from the API server and the network, for retries and messages. */

import { errorCodeOf, errorMessageOf, Failure } from '#base/failure'
import { isRecord } from '#base/json'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import type { Gap } from '#objects/model/gap'

export type ApiProblem = {
  readonly kind: 'unreachable' | 'tls' | 'timeout' | 'cut' | 'too-large' | 'foreign' | 'status'
  readonly status?: number
  /** A clause for the message, such as `the server forbids it`. */
  readonly fact: string
  /** The message of the API server's Status object, on one line. `fact` has only its start. */
  readonly serverMessage?: string
  /** The error is transient, so a retry may succeed. */
  readonly isPassing: boolean
  /** The delay that the server requests. */
  readonly pauseMilliseconds?: number
  /** The continue token of a paginated list has expired. */
  readonly isGone?: boolean
  /** The API server itself reports that the resource does not exist. */
  readonly isAbsent?: boolean
  /** The fix, as an imperative sentence, if one is known. */
  readonly remedy?: string
}

/** Details of the client, for error messages. */
export type RequestIdentity = {
  /** The proxy's HOST:PORT, or an empty string. */
  readonly proxy: string
  readonly secrets: readonly string[]
  /** A clause for error messages that names the expired credential. Empty if none has expired. */
  readonly outdated: string
}

type Answered = { readonly status: number; readonly retryAfter: string; readonly type: string }

/** `value` is the parsed response body. */
export function explainHttpStatus(
  { status, retryAfter, type }: Answered,
  value: unknown,
  { secrets, outdated }: RequestIdentity,
): ApiProblem {
  const isStatus = isRecord(value) && value.kind === 'Status'
  const text = isStatus && typeof value.message === 'string' ? `: ${shorten(value.message, secrets)}` : ''
  if (status >= 300 && status < 400) {
    return { kind: 'foreign', status, fact: `the server returned ${status}, a redirect`, isPassing: false }
  }
  const isPassing = status === 429 || status === 500 || (status >= 502 && status <= 504)
  const pause = pauseOf(retryAfter)
  return {
    kind: isStatus || status === 401 || status === 403 || isPassing ? 'status' : 'foreign',
    status,
    fact: `${messageOf(status, isStatus ? '' : type)}${text}${status === 401 ? because(outdated) : ''}`,
    ...(text !== '' && isStatus && { serverMessage: cleanServerMessage(String(value.message), secrets) }),
    isPassing,
    ...remedyOf(status, text),
    ...(pause !== undefined && { pauseMilliseconds: pause }),
    ...(status === 410 && { isGone: true }),
    ...(status === 404 && isStatus && { isAbsent: true }),
  }
}

function because(outdated: string): string {
  return outdated === '' ? '' : `: ${outdated}`
}

/** The API server treats a request without valid credentials as `system:anonymous`. */
function remedyOf(status: number, text: string): Pick<ApiProblem, 'remedy'> {
  if (status === 401) return { remedy: 'log in again, or choose another context with --context' }
  if (status !== 403 || !text.includes('"system:anonymous"')) return {}
  return { remedy: 'the kubeconfig has no usable credentials for this user: log in, or add them' }
}

function messageOf(status: number, type: string): string {
  if (status === 401) return 'authentication failed (401)'
  if (status === 403) return 'access is forbidden (403)'
  if (status === 429) return 'too many requests (429)'
  return `the server returned ${status}${type === '' ? '' : ` with ${escapeControlCharacters(type.split(';')[0] ?? '')}`}`
}

/** Parses Retry-After in seconds. API servers never use the date form. */
function pauseOf(text: string): number | undefined {
  return /^\d{1,6}$/.test(text) ? Number(text) * 1000 : undefined
}

/** An admission webhook lists its violations on several lines, and OpenShift lists every constraint. */
export function cleanServerMessage(message: string, secrets: readonly string[]): string {
  return shorten(message.replaceAll(/\s+/g, ' ').trim(), secrets, 2000)
}

/** Shortens the server's message to one line, and removes any secrets from it. */
function shorten(message: string, secrets: readonly string[], maxLength = 300): string {
  const plain = escapeControlCharacters(secrets.reduce((text, secret) => text.replaceAll(secret, '…'), message))
  return plain.length > maxLength ? `${plain.slice(0, maxLength - 1)}…` : plain
}

const networkFacts: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused (ECONNREFUSED)',
  ENOTFOUND: 'host not found (ENOTFOUND)',
  EAI_AGAIN: 'temporary DNS failure (EAI_AGAIN)',
  EHOSTUNREACH: 'no route to host (EHOSTUNREACH)',
  ENETUNREACH: 'no route to host (ENETUNREACH)',
  ETIMEDOUT: 'connection timed out (ETIMEDOUT)',
}

const tlsFacts: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed and is not the CA in the kubeconfig',
  SELF_SIGNED_CERT_IN_CHAIN: 'its certificate is not signed by the CA in the kubeconfig',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its certificate is not signed by the CA in the kubeconfig',
  UNABLE_TO_GET_ISSUER_CERT: 'its certificate is not signed by the CA in the kubeconfig',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its certificate is not signed by the CA in the kubeconfig',
  CERT_SIGNATURE_FAILURE: 'its certificate is not signed by the CA in the kubeconfig',
  CERT_HAS_EXPIRED: 'its certificate has expired',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate does not match the host name',
}

export function explainNetworkError(error: unknown, server: URL, { proxy, outdated }: RequestIdentity): ApiProblem {
  const problem = explainConnection(error, server, outdated)
  if (proxy === '') return problem
  const [, status] = /^Bad response: (\d+)$/.exec(errorMessageOf(error)) ?? []
  if (status !== undefined) {
    return { kind: 'unreachable', fact: `the proxy ${proxy} returned ${status}`, isPassing: false }
  }
  return { ...problem, fact: `${problem.fact}, through the proxy ${proxy}` }
}

function explainConnection(error: unknown, server: URL, outdated: string): ApiProblem {
  const code = errorCodeOf(error)
  const tls = tlsFacts[code]
  if (tls !== undefined) return { kind: 'tls', fact: `${tls} (${code})`, isPassing: false, ...tlsRemedyOf(code, error) }
  // Up to Node 22, a TLS error's reason is only in its message.
  const reason = code === 'EPROTO' ? errorMessageOf(error) : code
  if (/^(?:ERR_SSL|ERR_TLS|CERT_|EPROTO)/.test(code)) {
    const text = tlsFactOf(reason.replaceAll(' ', '_'))
    return { kind: 'tls', fact: `${text} (${code})${because(outdated)}`, isPassing: false }
  }
  const https = server.protocol === 'http:' ? { remedy: `${writeHttps}, if the server uses TLS` } : {}
  if (code.startsWith('HPE_')) {
    return { kind: 'foreign', fact: `the response is not HTTP (${code})`, isPassing: false, ...https }
  }
  const fact = networkFacts[code]
  if (fact !== undefined) return { kind: 'unreachable', fact, isPassing: false }
  const isReset = code === 'ECONNRESET' || code === 'EPIPE'
  if (!isReset)
    return { kind: 'unreachable', fact: `it cannot be reached (${code || 'no reason given'})`, isPassing: false }
  return {
    kind: 'cut',
    fact: `it closed the connection (${code})${because(outdated)}`,
    isPassing: true,
    ...https,
  }
}

/** An expired certificate can mean a wrong local clock, and a name mismatch a missing tls-server-name. */
function tlsRemedyOf(code: string, error: unknown): Pick<ApiProblem, 'remedy'> {
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') {
    const now = new Date().toISOString()
    return { remedy: `check the clock of this machine, which says ${now}, or have the server's certificate renewed` }
  }
  if (code !== 'ERR_TLS_CERT_ALTNAME_INVALID') return {}
  const names = namesIn(error)
  const known = names.length === 0 ? '' : `, which is valid for ${joinWithLimit(names, 5)}`
  return { remedy: `compare server of the kubeconfig with the certificate${known}, or set tls-server-name` }
}

/** Parses Node's alternative names format, such as `DNS:kubernetes, IP Address:10.96.0.1`. */
function namesIn(error: unknown): readonly string[] {
  const certificate = isRecord(error) && isRecord(error.cert) ? error.cert : {}
  const { subjectaltname: text } = certificate
  return typeof text === 'string'
    ? text.split(', ').map((one) => escapeControlCharacters(one.replace(/^[^:]+:/, '')))
    : []
}

function tlsFactOf(reason: string): string {
  if (/wrong_version_number|packet_length_too_long|record_layer_failure/i.test(reason)) return 'it does not use TLS'
  if (/alert_(?:bad_|unsupported_|unknown_)?(?:certificate|ca)|certificate_required/i.test(reason)) {
    return 'it requires a valid client certificate'
  }
  return 'the TLS handshake failed'
}

const writeHttps = 'write https:// before server in the kubeconfig'

type Whose = { readonly context: string; readonly server: URL }

/** The failure of the first request, after which nothing can be read. */
export function failureOf({ kind, status, fact, remedy }: ApiProblem, { context, server }: Whose): Failure {
  const place = `the API server of context ${context} at ${server.origin}`
  const refuse = (reported: string, usual: string): Failure =>
    new Failure('cluster.refused', `${place} ${reported}: ${fact}; ${remedy ?? usual}`)
  if (status === 401) return refuse('rejected the credentials', 'log in again')
  if (kind === 'tls') return refuse('is not trusted', 'check server and certificates of the kubeconfig')
  if (kind === 'foreign' || status === 404) {
    const isOpen = server.protocol === 'http:' && status === 400
    const usual = isOpen ? writeHttps : 'check server in the kubeconfig'
    return refuse('is not a Kubernetes API server', usual)
  }
  if (status === 403) {
    return refuse('denied API discovery', 'bind the ClusterRole system:discovery to this user')
  }
  const usual =
    kind === 'unreachable' || kind === 'timeout'
      ? 'check that it is running, and the server URL in the kubeconfig'
      : 'try again, or run kubectl get --raw /apis'
  return new Failure('cluster.unreachable', `${place} is unavailable: ${fact}; ${remedy ?? usual}`)
}

/** A gap blames the user's role, unless the request failed for another reason. */
export function withFailure(gap: Gap, { status, fact }: ApiProblem): Gap {
  return status === 403 ? gap : { ...gap, failure: fact, message: `${gap.message}: ${fact}`, hint: 'try again' }
}
