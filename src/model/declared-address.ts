/** Finds the hosts and ports in a configuration value. The rest of a value can be secret, and is never returned. */

/** `setting` is the name of the variable or flag that has the address. */
export type DeclaredAddress = {
  readonly setting: string
  readonly host: string
  readonly port?: number
  /** Set if the port is the default of this URL scheme. */
  readonly scheme?: string
  /** The address is part of a file or a script, so the program may not connect to it. */
  readonly isInText?: boolean
}

type HostPort = Pick<DeclaredAddress, 'host' | 'port' | 'scheme'>

const hostSetting = /(?:hosts?|host[-_]?name|addrs?|address(?:es)?|servers?|brokers?|seeds)$/i
/** Names of settings whose values look like addresses, but are not destinations that the pod connects to. */
const otherSetting =
  /image|no_?proxy|listen|bind|advertise(?!.*urls)|origin|allowed|external|public|redirect|issuer|audience|trusted|domain/i
/** In such a setting, `admin:1234` is not a host and a port. */
export const secretSetting =
  /(?:pass(?:word|wd|phrase)?|pwd|secret|token|key|credentials?|auth|pin|user(?:name)?|^-u)s?$/i
const otherHost = /^(?:localhost|true|false|null|none|auto)$/
const otherScheme =
  /^(?:file|unix|s3a?|gs|oci|spiffe|kubernetes|k8s|sqlite\d?|azblob|docker|secret|vault|xds|consul|lb)$/
const defaultPorts: ReadonlyMap<string, number> = new Map(
  Object.entries({
    http: 80,
    https: 443,
    amqp: 5672,
    mongodb: 27017,
    mysql: 3306,
    nats: 4222,
    postgres: 5432,
    postgresql: 5432,
    redis: 6379,
  }),
)

/** A value that is not one address, one list or one connection string is searched as text. */
export function addressesIn(setting: string, value: string): readonly DeclaredAddress[] {
  const text = value.trim()
  const whole = setting === '' || text.length > 1000 || value.includes('\n\n') ? undefined : parseWhole(setting, text)
  if (whole !== undefined) return otherSetting.test(setting) ? [] : whole.map((one) => ({ setting, ...one }))
  return secretSetting.test(setting) ? [] : addressesInText(setting || 'the command', value)
}

function parseWhole(setting: string, value: string): readonly HostPort[] | undefined {
  if (!/[:=]|\.svc/.test(value) && !hostSetting.test(setting)) return /\s/.test(value) ? undefined : []
  const keywords = parseKeywords(value)
  if (keywords !== undefined) return keywords
  // Credentials end at the last @ of a URL or a data source name, and can contain any character.
  const parts = value
    .replace(/^\[(?=["'\s])|(?<=["'\s])\]$/g, '')
    .split(/["']?[,;\s]\s*["']?(?=[a-z][\w+.:-]*:\/\/)/i)
    .map((url) => url.replace(/^["']?((?:[\w+.:-]+:\/\/+)?)(?:\S*@)?(?:tcp\(([^)]*)\))?/, '$1$2'))
  const found = parts.flatMap((url) => {
    const [, scheme, rest = ''] = /^(?:([a-z][\w+.:-]*):\/\/+)?([\s\S]*)$/i.exec(url) ?? []
    if (scheme !== undefined && /\s/.test(rest.trim())) return [undefined]
    const items = (scheme === undefined ? rest : rest.replace(/[/?#;].*/, '')).split(/[,;\s]+/).filter(Boolean)
    return items.map((item) => {
      const [, host, digits, path] = /^["']?([a-z][-a-z\d.]*)(?::(\d{2,5}))?([/?:].*)?["']?$/.exec(item) ?? []
      const isBare = scheme === undefined && digits === undefined
      const isAddress = isBare
        ? path === undefined && (hostSetting.test(setting) || isFullName(host))
        : !path?.startsWith(':') || value.startsWith('jdbc:')
      return host !== undefined && isAddress && (scheme !== undefined || !secretSetting.test(setting))
        ? hostPortOf(host, digits, scheme)
        : undefined
    })
  })
  return /\s/.test(value) && found.includes(undefined) ? undefined : found.flatMap((one) => one ?? [])
}

/** Parses `host=db port=5432` of libpq, and `Server=db,1433;...` of ADO.NET and ODBC. */
function parseKeywords(value: string): readonly HostPort[] | undefined {
  if (!/^[a-z][a-z_ ]*=/i.test(value) || value.includes('\n')) return undefined
  const [, hosts, own] =
    /(?:^|[;\s])(?:host|server|data source)=(?:tcp:)?([a-z][-a-z\d.]*(?:,[a-z][-a-z\d.]*)*)(?:[,:](\d{2,5}))?(?=$|[;\s\\])/i.exec(
      value,
    ) ?? []
  const digits = own ?? /(?:^|[;\s])port=(\d{2,5})(?=$|[;\s])/i.exec(value)?.[1]
  return hosts
    ?.toLowerCase()
    .split(',')
    .flatMap((host) => hostPortOf(host, digits))
}

function hostPortOf(host: string, digits: string | undefined, given = ''): readonly HostPort[] {
  // `jdbc:postgresql` and `postgresql+psycopg2` have the port of PostgreSQL, but `mongodb+srv` has none.
  const scheme = given.toLowerCase().replace(/^(?:jdbc|r2dbc):|\+(?!srv|sentinel).*/g, '')
  if (otherHost.test(host) || otherScheme.test(scheme) || Number(digits) > 65535) return []
  if (digits !== undefined) return [{ host, port: Number(digits) }]
  const port = defaultPorts.get(scheme)
  return [port === undefined ? { host } : { host, port, scheme }]
}

export function isFullName(host = ''): boolean {
  return /^(?:[a-z\d-]+\.){2,3}svc(?:\.|$)/.test(host)
}

const addressInText =
  /(?<![\w./:@$-])(?:((?:jdbc:)?[a-z][a-z\d+]{1,19}):\/\/(?:[^\s"']{1,200}@)?)?([a-z][-a-z\d.]{0,252})(?::(\d{2,5}))?(?=$|[\s/?;,"'\])])/g
/** Matches proxy configuration directives, whose address the program certainly connects to. */
const proxyDirective = /\b(?:(?:proxy|grpc|fastcgi|uwsgi)_pass|reverse_proxy|ProxyPass)\s|^\s*server\s+[^=:\s]/
/** The commands with which a script waits for a server. */
const waitCommand =
  /\b(?:nc|ncat)(?: +-\w+(?: +\d+)?)+ +([a-z][-a-z\d.]*) +(\d{2,5})\b|\b(?:nslookup|getent hosts|(?:pg_isready|redis-cli|mysqladmin(?: ping)?) +-h) +([a-z][-a-z\d.]*)(?: +-[pP] +(\d{2,5}))?(?=$|[\s;])/g
const hostKey =
  /(?:^|[\s{,]|-D)["']?([\w.-]*?)(?:host(?:name)?|addr(?:ess)?)["']? *[:=] *["']?([a-z][-a-z\d.]*)["']?(?=$|[\s,;}])/gi

/** Finds addresses in a configuration file or a script. `place` names the text in each setting. */
export function addressesInText(place: string, text: string): readonly DeclaredAddress[] {
  if (!/[:=]|\.svc/.test(text) && text.search(waitCommand) < 0) return []
  // The name of an nginx upstream is not a host.
  const upstreams = [...text.matchAll(/\bupstream\s+([\w.-]+)/g)].map(([, name]) => name)
  const found = new Map<string, DeclaredAddress>()
  const lines = text.split('\n').map((line) => (line.length > 1000 ? '' : line.replace(/(?:^|\s)(?:#|\/\/).*/, '')))
  for (const [at, line] of lines.entries()) {
    const add = (...parts: Parameters<typeof hostPortOf>): void => {
      for (const one of hostPortOf(...parts)) {
        const setting = `${one.host}${parts[1] === undefined ? '' : `:${parts[1]}`} in ${place}`
        found.set(setting, { setting, ...one, isInText: !proxyDirective.test(line) })
      }
    }
    for (const [, ncHost, ncPort, host = ncHost ?? '', port = ncPort] of line.matchAll(waitCommand)) add(host, port)
    for (const { 1: stem = '', 2: host = '' } of /host|addr/i.test(line) ? line.matchAll(hostKey) : []) {
      // A bare word is a host only if a port with the same prefix is beside it.
      const portKey = new RegExp(
        `(?:^|[\\s{,"']|-D)${stem.replaceAll('.', '\\.')}port["']? *[:=] *["']?(\\d{2,5})\\b`,
        'i',
      )
      const port = [line, lines[at + 1], lines[at - 1]].map((one) => portKey.exec(one ?? '')?.[1]).find(Boolean)
      if (port !== undefined && host === host.toLowerCase() && !otherSetting.test(stem)) add(host, port)
    }
    for (const { 1: scheme, 2: host = '', 3: digits, index } of /:|\.svc/.test(line)
      ? line.matchAll(addressInText)
      : []) {
      const before = line.slice(0, index)
      if (
        (scheme ?? digits) === undefined &&
        (!isFullName(host) || [...found.values()].some((one) => one.host === host))
      )
        continue
      if (otherSetting.test(before) || (digits === undefined && upstreams.includes(host))) continue
      if (scheme !== undefined || !secretSetting.test(/([\w-]+)[\s"':=]*$/.exec(before)?.[1] ?? ''))
        add(host, digits, scheme)
    }
  }
  return [...found.values()]
}
