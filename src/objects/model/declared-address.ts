/** Finds the hosts and ports in a configuration value. The rest of a value can be secret, and is never returned. */
import { type Endpoint, isIpHost, parseConnectionString } from './connection-string'

/** `setting` is the name of the variable or flag that has the address. */
export type DeclaredAddress = {
  readonly setting: string
  /** It can have references such as `$(NAME)`. */
  readonly host: string
  readonly port?: number
  /** The reference that stands for the port. */
  readonly portReference?: string
  /** Set if the port is the default of this URL scheme. */
  readonly scheme?: string
  /** The lowercase scheme of a URL, whether or not the port is written. `tcp` says nothing, and is left out. */
  readonly urlScheme?: string
  /** The address is part of a file or a script, so the program may not connect to it. */
  readonly isInText?: boolean
  /**
   * The value has another reading, such as `USER:PIN`, an image or a public URL. It must not be printed or stored unless
   * the input has a Service of this name, or one with this name and port. See `isConfirmed`. A review also names the host of an HTTP URL.
   */
  readonly needs?: 'service' | 'port'
}

type Address = Omit<DeclaredAddress, 'setting'>

/** In such a setting, a single word is a host. */
const hostSetting = /(?:hosts?|host[-_]?name|addrs?|address(?:es)?|servers?|brokers?|seeds)$/i
/** In such a setting, `WORD:NUMBER` is a host and a port. */
const addressSetting =
  /(?:ur[il]|dsn|endpoint|backend|upstream|target|service|svc|node|peer|member|voter|quorum|bootstrap|connect(?:ion)?(?:[-_]?string)?|proxy|store|api|grpc)s?[-_]?\d*$/i
/** Such a setting lists the pod's own addresses, or the clients that it accepts. */
const inboundSetting =
  /no_?proxy|(?:allowed|trusted|cors)[\w.-]*(?:origin|host|domain|proxie|ur[il])s?$|(?:origins|audiences?|listeners|redirect[-_]?ur[il]s?)$|(?:listen|bind|advertised?)(?:[-_.]?(?:addr(?:ess)?|host(?:[-_.]?name)?|ip))?$/i
/** Such a setting often has an address that the program only passes on, for example to a browser. */
const publishedSetting =
  /listen|bind|advertise(?!.*urls)|origin|allowed|external|public|redirect|issuer|trusted|domain/i
/** An IP address in such a setting is the program's own, or one that it compares with others. */
const passiveIpSetting =
  /advertise|announce|version|(?:white|black|allow|deny|block)[-_.]?list|(?:^|[-_.])(?:allow|den(?:y|ied)|blocked|exclude[ds]?|ignored?|self|my|cidrs?|subnets?)(?:$|[-_.])/i
export const secretSetting =
  /(?:pass(?:word|wd|phrase)?|pwd|secret|token|key|cred(?:ential)?|login|auth|pin|user(?:name)?|^-u)s?[-_]?\d*$/i
const otherHost = /^(?:localhost|true|false|null|none|auto)$/
const otherScheme =
  /^(?:file|unix|s3a?|gs|oci|spiffe|kubernetes|k8s|sqlite\d?|azblob|docker|secret|vault|xds|consul|lb)$/
const defaultPorts: ReadonlyMap<string, number> = new Map(
  Object.entries({
    http: 80,
    https: 443,
    ws: 80,
    wss: 443,
    amqp: 5672,
    amqps: 5671,
    mariadb: 3306,
    mongodb: 27017,
    mysql: 3306,
    nats: 4222,
    oracle: 1521,
    postgres: 5432,
    postgresql: 5432,
    redis: 6379,
    rediss: 6379,
  }),
)
/** A word before one of these numbers is a host, whatever the name of the setting. */
const usualPorts: ReadonlySet<number> = new Set([
  ...defaultPorts.values(),
  ...[1433, 2181, 2379, 3000, 4317, 4318, 5000, 8000, 8080, 8443, 9000, 9090, 9092, 9200, 11211, 26379, 50051],
])

/** A value that is not one address, one list or one connection string is searched as text. */
export function addressesIn(setting: string, value: string): readonly DeclaredAddress[] {
  const text = value.trim()
  if (!/[:=\s]|\.svc/.test(text) && !hostSetting.test(setting)) return []
  if (inboundSetting.test(setting)) return []
  const whole = setting === '' || text.length > 1000 || value.includes('\n\n') ? undefined : parseConnectionString(text)
  const isWord = ({ isBare, port, host }: Endpoint): boolean =>
    isBare === true && port === undefined && !hostSetting.test(setting) && !isFullName(host)
  if (whole === undefined || (/\s/.test(text) && whole.some((one) => isWord(one) && !isIpHost(one.host))))
    return secretSetting.test(setting) ? [] : addressesInText(setting || 'the command', value)
  return whole
    .filter((one) => !isWord(one))
    .flatMap((one) => addressOf(one, setting, publishedSetting.test(setting)))
    .map((one) => ({ setting, ...one }))
}

/** `key` is the name that the value has. */
function addressOf(endpoint: Endpoint, key = '', isPublished = false): readonly Address[] {
  const { host, port: digits, scheme: written = '' } = endpoint
  // `jdbc:postgresql` and `postgresql+psycopg2` have the port of PostgreSQL, but `mongodb+srv` has none.
  const scheme = written.replace(/\+(?!srv|sentinel).*/, '')
  const protocol = scheme.replace(/^(?:jdbc|r2dbc):/, '')
  if (otherHost.test(host) || otherScheme.test(protocol) || host.length > 253 || Number(digits) > 65535) return []
  if (isIpHost(host) && (isPublished || !isCalledIp(endpoint, key))) return []
  const needs = hasOtherReading(endpoint, key) ? 'port' : isPublished ? 'service' : undefined
  const hasScheme = scheme !== 'tcp' && /^(?:jdbc:)?[a-z][a-z\d+]{1,19}$/.test(scheme)
  const address: Address = { host, ...(needs && { needs }), ...(hasScheme && { urlScheme: scheme }) }
  if (digits !== undefined)
    return [digits.startsWith('$') ? { ...address, portReference: digits } : { ...address, port: Number(digits) }]
  const port = defaultPorts.get(protocol)
  return [port === undefined ? address : { ...address, port, scheme }]
}

function isCalledIp({ isBare }: Endpoint, key: string): boolean {
  return !passiveIpSetting.test(key) && !(isBare === true && secretSetting.test(key))
}

function hasOtherReading({ host, port, isBare }: Endpoint, key: string): boolean {
  if (isBare !== true || isFullName(host) || isIpHost(host)) return false
  if (secretSetting.test(key)) return true
  return !(
    hostSetting.test(key) ||
    addressSetting.test(key) ||
    usualPorts.has(Number(port)) ||
    host.split('.').length > 2 ||
    key.toLowerCase().replaceAll('_', '-').replace(/^-+/, '') === host
  )
}

export function isFullName(host = ''): boolean {
  return /^(?:[a-z\d-]+\.){2,3}svc(?:\.|$)/.test(host)
}

const urlInText = /(?<![\w./:@$+-])(?:jdbc:oracle:|(?:jdbc:)?[a-z][a-z\d+]{1,19}:\/\/)[^\s"'<>`]*/g
const hostInText = /(?<![\w./:@$-])([a-z][-a-z\d.]{0,252})(?::(\d{2,5}))?(?=$|[\s/?;,"'\])])(?!\S*@)/g
/** The value of a key such as `password`, in any of the usual syntaxes. */
const secretInText =
  /((?:pass(?:word|wd|phrase)?|pwd|secret|token)["']? *[:=] *)(?:"(?:[^"\\]|\\.|"")*"|'(?:[^'\\]|\\.|'')*'|\S+)/gi
/** Matches proxy configuration directives, whose address the program certainly connects to. */
const proxyDirective = /\b(?:(?:proxy|grpc|fastcgi|uwsgi)_pass|reverse_proxy|ProxyPass)\s|^\s*server\s+[^=:\s]/
/** The commands with which a script waits for a server. */
const waitCommand =
  /\b(?:nc|ncat)(?: +-\w+(?: +\d+)?)+ +([a-z][-a-z\d.]*) +(\d{2,5})\b|\b(?:nslookup|getent hosts|(?:pg_isready|redis-cli|mysqladmin(?: ping)?) +-h) +([a-z][-a-z\d.]*)(?: +-[pP] +(\d{2,5}))?(?=$|[\s;])/g
const hostKey =
  /(?:^|[\s{,]|-D)["']?([\w.-]*?)(?:host(?:name)?|addr(?:ess)?)["']? *[:=] *["']?([a-z][-a-z\d.]*)["']?(?=$|[\s,;}])/gi
const portKey = /(?:^|[\s{,"';]|-D)([\w.-]*?)port["']? *[:=] *["']?(\d{2,5})\b/gi

/** Finds addresses in a configuration file or a script. `place` names the text in each setting. */
export function addressesInText(place: string, text: string): readonly DeclaredAddress[] {
  if (!/[:=]|\.svc|nc|nslookup|getent| -h/.test(text)) return []
  // The name of an nginx upstream is not a host.
  const upstreams = new Set([...text.matchAll(/\bupstream\s+([\w.-]+)/g)].map(([, name]) => name))
  const found = new Map<string, DeclaredAddress>()
  const hosts = new Set<string>()
  const lines = text.split('\n').map((line) => (line.length > 1000 ? '' : line.replace(/(?:^|\s)(?:#|\/\/).*/, '')))
  for (const [at, line] of lines.entries()) {
    const isProxied = proxyDirective.test(line)
    const add = (endpoint: Endpoint, before = ''): void => {
      const words = before.match(/[\w.-]+/g) ?? []
      if (endpoint.host.includes('$') || endpoint.port?.includes('$') || words.some((one) => inboundSetting.test(one)))
        return
      for (const one of addressOf(endpoint, isProxied ? 'upstream' : words.at(-1), publishedSetting.test(before))) {
        const setting = `${one.host}${endpoint.port === undefined ? '' : `:${endpoint.port}`} in ${place}`
        if (one.needs === undefined || !found.has(setting))
          found.set(setting, { setting, ...one, isInText: !isProxied })
        hosts.add(one.host)
      }
    }
    // A URL is parsed before the secrets are blanked, because a password can decide where its host is.
    const rest = blankSecrets(line.replaceAll(urlInText, (url) => '_'.repeat(url.length)))
    for (const [, ncHost, ncPort, host = ncHost ?? '', port = ncPort] of rest.matchAll(waitCommand)) add({ host, port })
    for (const { 1: stem = '', 2: host = '' } of /host|addr/i.test(rest) ? rest.matchAll(hostKey) : []) {
      // A bare word is a host only if a port with the same prefix is beside it.
      const ports = [rest, lines[at + 1], lines[at - 1]].flatMap((one = '') => [...blankSecrets(one).matchAll(portKey)])
      const port = ports.find(([, own]) => own?.toLowerCase() === stem.toLowerCase())?.[2]
      if (port !== undefined && host === host.toLowerCase()) add({ host, port }, `${stem}host`)
    }
    for (const { 0: url, index } of line.matchAll(urlInText)) {
      // A password can have a quote, which ends the URL early.
      if (rest[index] !== '_' || /^["'<>`][^\s,]*@/.test(line.slice(index + url.length))) continue
      for (const one of parseConnectionString(trimUrl(url)) ?? [])
        if (one.port !== undefined || !upstreams.has(one.host)) add(one, rest.slice(0, index))
    }
    for (const { 1: host = '', 2: port, index } of /:|\.svc/.test(rest) ? rest.matchAll(hostInText) : [])
      if (port !== undefined || (isFullName(host) && !hosts.has(host)))
        add({ host, port, isBare: true }, rest.slice(0, index))
  }
  return [...found.values()]
}

function blankSecrets(line: string): string {
  return line.replaceAll(secretInText, (whole, key: string) => key.padEnd(whole.length))
}

/** Removes the punctuation of the surrounding text. */
function trimUrl(url: string): string {
  return url.replace(/[,;)\]}\\]{1,8}$/, '')
}
