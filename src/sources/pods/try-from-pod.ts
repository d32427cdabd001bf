/** Tries a destination from inside a client's container, so that its DNS settings, routes and policies apply. */
import { canonicalIp } from '#base/ip'
import type { ServiceName } from '#objects/model/cause'
import {
  attemptTimeoutSeconds,
  type ClientAttempt,
  controlTimeoutSeconds,
  type ProbeRequest,
  type Transport,
} from '#objects/reports/attempt'
import { type ConnectionError, errorOfPhrase, parseConnectionError } from '#objects/reports/connection-error'
import type { ClusterSession } from '../cluster/login'
import { converse } from './converse'
import { type Channels, openChannels, podPath } from './pod-api'
import { streamOver } from './tunnel'

/**
 * The host and the port are arguments, never part of a script. A script reports its progress on stderr, and then copies
 * between the connection and its stdin and stdout. It waits for its children, because PID 1 of a container may not.
 * BusyBox's nc waits until the server closes, so it hands the connection to a program that exits at once.
 */
export const shellScript = `n= s=; say() { echo "portolan $*" >&2; }
command -v bash >/dev/null || command -v nc >/dev/null || exit
command -v cat >/dev/null || exit
p=\${http_proxy:-$HTTP_PROXY}; say http "\${p##*@}"
p=\${https_proxy:-$HTTPS_PROXY}; say https "\${p##*@}"
say except "\${no_proxy:-$NO_PROXY}"
while read -r k v; do case $k in nameserver) n="$n $v" ;; search) s=$v ;; esac; done 2>/dev/null </etc/resolv.conf
say nameserver $n; say search "$s"
say started
export LC_ALL=C RES_OPTIONS='timeout:2 attempts:1'
if command -v getent >/dev/null; then
  if a=$(getent ahosts "$0"); then say address "\${a%% *}"; [ "$1" = 0 ] && exit; else say unresolved; fi
fi
if command -v bash >/dev/null; then
  command -v timeout >/dev/null && limit='timeout 30'
  exec $limit bash -c 'exec 3<>"/dev/tcp/$0/$1" || exit; echo portolan connected >&2
    [ "$2" = tcp ] && exit
    cat <&3 & r=$!; { cat >&3; kill $r; } <&0 2>/dev/null & wait $r; echo portolan closed >&2; wait' "$0" "$1" "$2"
fi
case $(nc --help 2>&1) in *BusyBox*'-e PROG'*) hangup='-e cat /dev/null' ;; *) hangup= ;; esac
nc -w 3 "$0" "$1" $hangup </dev/null >/dev/null || exit
say connected
[ "$2" = tcp ] || nc -w 15 "$0" "$1"`

const nodeScript = `const say = (...words) => console.error('portolan', ...words), [, host, port] = process.argv
for (const [word, name] of [['http', 'http_proxy'], ['https', 'https_proxy'], ['except', 'no_proxy']])
  say(word, (process.env[name] || process.env[name.toUpperCase()] || '').split('@').pop())
try { const lines = require('fs').readFileSync('/etc/resolv.conf', 'utf8').split('\\n')
  for (const word of ['nameserver', 'search']) say(word, ...lines.filter((line) => line.startsWith(word)).map((line) => line.slice(word.length))) } catch {}
say('started'); setTimeout(process.exit, 30000)
const socket = require('net').connect(port, host, () => { say('connected'); process.stdin.on('end', process.exit).pipe(socket).pipe(process.stdout) })
socket.once('lookup', (_, address) => address && (say('address', address), port === '0' && process.exit())).on('error', (error) => console.error(error.code)).on('close', () => setTimeout(process.exit, 100))`

/** A resolver without a reply gives up after about 10 s. */
export const lookupTimeoutMs = 15_000
const startTimeoutMs = 20_000

export function execPath(pod: ServiceName, container: string, command: readonly string[], hasInput: boolean): string {
  const query = new URLSearchParams({ container, stdout: 'true', stderr: 'true', stdin: String(hasInput) })
  for (const word of command) query.append('command', word)
  return `${podPath(pod)}/exec?${query}`
}

export type ClientPlace = {
  readonly pod: ServiceName
  readonly container: string
  readonly via: Transport
  readonly isControl?: boolean
}

/** `host` is the name or address to connect to. The pod resolves it. */
export async function tryFromPod(
  session: ClusterSession,
  place: ClientPlace,
  host: string,
  request: ProbeRequest,
): Promise<ClientAttempt> {
  const { via, container } = place
  const unusable = { via, container, protocol: request.protocol, isConnected: false, proxies: {} }
  if (!/^[\w:][\w.:-]*$/.test(host)) return { ...unusable, skipped: 'the host is not a name or an address' }
  const words = [host, String(request.port), request.protocol]
  const shell =
    via === 'exec'
      ? [
          ['sh', '-c', shellScript],
          ['node', '-e', nodeScript],
        ]
      : [['bash', '-c', shellScript]]
  for (const command of shell) {
    const result = await run(session, place, [...command, ...words], request, canonicalIp(host))
    if (typeof result === 'string') return { ...unusable, lacksExec: true, skipped: result }
    if (result !== undefined) return { ...unusable, ...result }
  }
  return {
    ...unusable,
    lacksTool: true,
    skipped: `container ${container} of pod ${place.pod.namespace}/${place.pod.name} is not running, or has none of bash, nc and node`,
  }
}

type Result = Omit<ClientAttempt, 'via' | 'container' | 'protocol'>

/** Undefined if the container cannot run the command, and a reason if exec is unavailable. */
async function run(
  session: ClusterSession,
  { pod, container, isControl }: ClientPlace,
  command: readonly string[],
  request: ProbeRequest,
  literal: string | undefined,
): Promise<Result | string | undefined> {
  let channels: Channels | undefined
  const stream = streamOver(() => channels)
  const said = new Map<string, string>()
  let errors = ''
  let hasStatus = false
  let isCut = false
  let timer: NodeJS.Timeout | undefined
  let settle: (end: 'connected' | 'ended' | 'late') => void = () => {}
  const connection = new Promise<Parameters<typeof settle>[0]>((resolve) => {
    settle = resolve
  })
  const wait = (milliseconds: number): void => {
    clearTimeout(timer)
    timer = setTimeout(settle, milliseconds, 'late')
  }
  const hear = (word: string, value: string): void => {
    said.set(word, value)
    if (word === 'started' || word === 'unresolved') wait(lookupTimeoutMs)
    if (word === 'address') wait((isControl ? controlTimeoutSeconds : attemptTimeoutSeconds) * 1000)
    if (word === 'started' && literal !== undefined) hear('address', literal)
    if (word === 'connected') settle('connected')
    // The last bytes of the response travel on another channel, and can come later.
    if (word === 'closed') setTimeout(() => stream.push(null), 300).unref()
  }
  wait(startTimeoutMs)
  const opened = await openChannels(session, execPath(pod, container, command, true), {
    data(channel, data) {
      if (channel === 1) stream.push(data)
      hasStatus ||= channel === 3 && data.length > 0
      if (channel !== 2 || errors.length > 20_000) return
      errors += data.toString()
      for (const [, word = '', value = ''] of errors.matchAll(/^portolan (\w+) ?(.*)\n/gm))
        if (!said.has(word)) hear(word, value)
    },
    closed() {
      // The API server ends every exec with a status on channel 3.
      isCut = !hasStatus && !said.has('closed')
      settle('ended')
      stream.push(null)
    },
  })
  if (typeof opened === 'string') {
    clearTimeout(timer)
    return opened
  }
  channels = opened
  const end = await connection
  clearTimeout(timer)
  const isTalking = end === 'connected' && request.protocol !== 'tcp'
  const rest = isTalking ? await converse({ stream, failure: new Promise(() => {}) }, request) : undefined
  stream.destroy()
  const isUnreported = end === 'ended' ? errorIn(errors).id === 'connect' : rest?.error !== undefined
  if (isCut && isUnreported)
    return { isConnected: false, proxies: {}, skipped: 'the stream of the exec was interrupted' }
  if (!said.has('started')) return undefined
  const address = canonicalIp(said.get('address') ?? '')
  const proxies = Object.fromEntries(
    ['http', 'https', 'except'].map((word) => [word, said.get(word) ?? '']).filter(([, value]) => value !== ''),
  )
  const listed = (word: string) => (said.get(word) ?? '').split(/\s+/).map((one) => one.replace(/\.$/, ''))
  const nameservers = listed('nameserver').flatMap((one) => canonicalIp(one) ?? [])
  const searches = listed('search').filter((one) => /^\w[\w.-]{0,252}$/.test(one))
  const known = { proxies, nameservers, searches, ...(address !== undefined && { address }) }
  if (end === 'connected') return { ...known, isConnected: true, ...rest }
  const late = address !== undefined ? 'connect-timeout' : said.has('unresolved') ? 'dns-failure' : 'timeout'
  const error = end === 'late' ? errorOfPhrase(late) : errorIn(errors)
  return { ...known, isConnected: false, ...((request.port > 0 || error.problem === 'lookup') && { error }) }
}

export function errorIn(output: string): ConnectionError {
  // musl calls a failed DNS server "Try again", and BusyBox's nc says only "timed out".
  if (output.includes(': Try again')) return errorOfPhrase('dns-failure')
  const { id = 'connect' } = output.split('\n').map(parseConnectionError).find(Boolean) ?? {}
  return errorOfPhrase(
    id === 'timeout' ? 'connect-timeout' : id === 'status' || id === 'rejected' || id === 'other' ? 'connect' : id,
  )
}
