/** Parses connection strings as their drivers do. A string with two readings has no address, because one may be a password. */
import { canonicalIp } from '#base/ip'

/** `host` and `port` can have references such as `$(NAME)`. `isBare` is set if no syntax shows that this is an address. */
export type Endpoint = {
  readonly host: string
  readonly port?: string | undefined
  readonly scheme?: string
  readonly isBare?: boolean
}

const reference = String.raw`\$\([\w.-]+\)`
const hostAndPort = new RegExp(
  String.raw`^((?:[a-z]|${reference})(?:[-a-z\d.]|${reference})*)(?::(\d{2,5}|${reference}))?$`,
)
/** An address without a name. Unless it is a peer's IP address, it is skipped without making the rest of a list invalid. */
const literalAddress = new RegExp(String.raw`^(?:([\d.]+)|\[([\da-f:.]+)\]|\*)?(?::(\d+|${reference}))?$`, 'i')
/** Wildcard, loopback, multicast and reserved addresses, which include netmasks. */
const notPeerAddress = /^(?:(?:0|127|22[4-9]|2[3-5]\d)\.|::|ff[\da-f]{2}:)/

/** Whether the host of an endpoint is an IP address. A parsed name never starts with a digit. */
export function isIpHost(host: string): boolean {
  return /^\d|:/.test(host)
}

/** Undefined if the value has none of the known forms, and may be a script or a file. */
export function parseConnectionString(value: string): readonly Endpoint[] | undefined {
  if (/^[a-z][\w .-]*=/i.test(value)) return value.includes('\n') ? undefined : parseKeywords(value)
  const list = /^\[\s*["']|^\[\s/.test(value) ? value.slice(1).replace(/\]$/, '').trim() : value
  const text = list.replace(/^["']/, '').replace(/["']$/, '')
  return /^jdbc:oracle:/i.test(text) || /^[a-z][\w+.:-]*:\/\//i.test(text) ? parseUrls(text) : parseHostList(text)
}

function parseUrls(text: string): readonly Endpoint[] | undefined {
  const found: Endpoint[] = []
  const urls = text.split(/["']?[,;\s]\s*["']?(?=[a-z][\w+.:-]*:\/\/)/i)
  for (const url of urls) {
    // The space is in a password, or the value is a command.
    if (/\s/.test(url.replace(/[?;].*/s, ''))) return text.includes('@') ? [] : undefined
    const endpoints = parseUrl(url)
    if (endpoints === undefined) return []
    found.push(...endpoints)
    // What looks like the next URL can be the value of a parameter.
    if (/[?;#]/.test(url)) break
  }
  return found
}

/** Undefined if the URL is malformed or has two readings. */
function parseUrl(url: string): readonly Endpoint[] | undefined {
  if (/^jdbc:oracle:/i.test(url)) return parseOracleUrl(url)
  // gRPC writes the host as the path.
  const [, written = '', authority = '', rest = ''] =
    /^([a-z][\w+.:-]*):\/\/([^/?#;]*)(.*)$/is.exec(url.replace(/^(dns|passthrough):\/\/\//, '$1://')) ?? []
  const scheme = written.toLowerCase()
  const isJdbc = scheme.startsWith('jdbc:')
  // A later @ can end a password that has one of the delimiters. JDBC drivers take the password as a parameter.
  if (rest.includes('@')) {
    const isInParameter = /^[^@]*[?;&][\w.-]+=[^@]*@/.test(rest)
    const isPlain = !/[:@]/.test(authority) && (isInParameter || /^[^@]*\/@/.test(rest))
    if (!isPlain && !(isJdbc && isInParameter && !authority.includes('@'))) return undefined
  }
  // libpq lets parameters override the host and the port.
  const parameter = (name: string): string | undefined =>
    scheme.startsWith('postgres')
      ? rest
          .split(/[?&]/)
          .findLast((one, index) => index > 0 && one.startsWith(`${name}=`))
          ?.slice(name.length + 1)
      : undefined
  const hosts = parameter('host') ?? authority.slice(authority.lastIndexOf('@') + 1)
  return parseHosts(hosts, parameter('port'))?.map((one) => ({ ...one, scheme }))
}

/** `ports` has one port for all hosts, or one for each. */
function parseHosts(hosts: string, ports?: string): readonly Endpoint[] | undefined {
  const given = ports?.split(',') ?? []
  const found = hosts.split(',').flatMap((item, index): readonly (Endpoint | undefined)[] => {
    const port = given[given.length === 1 ? 0 : index]
    if (literalAddress.test(item)) return parsePeerAddress(port ? `${item.replace(/:\d+$/, '')}:${port}` : item)
    const [, host, digits] = hostAndPort.exec(port ? `${item.split(':')[0]}:${port}` : item) ?? []
    return [host === undefined ? undefined : { host, port: digits }]
  })
  return found.every((one) => one !== undefined) ? found : undefined
}

function parsePeerAddress(text: string): readonly Endpoint[] {
  const [, ipv4, ipv6, port] = literalAddress.exec(text) ?? []
  const host = canonicalIp(ipv4 ?? ipv6 ?? '')
  return host === undefined || notPeerAddress.test(host) || Number(port) === 0 ? [] : [{ host, port }]
}

/** `jdbc:oracle:thin:[USER/PASSWORD]@` precedes `[//]HOST:PORT/SERVICE`, `HOST:PORT:SID` or a descriptor. */
function parseOracleUrl(url: string): readonly Endpoint[] | undefined {
  const [, target] = /^jdbc:oracle:\w+:(?:[^@"/]+\/(?:"[^"]*"|[^@"]*))?@([^?]*)(?:\?.*)?$/is.exec(url) ?? []
  // Without quotes, the first @ can be part of the password.
  if (target === undefined || target.includes('@') || (!/^(?:\w+:){3}@|"@/.test(url) && /@.*@/s.test(url)))
    return undefined
  const described = [...target.matchAll(/\(HOST=([^()]+)\)\(PORT=(\d+)\)/gi)].map(([, host, port]) => `${host}:${port}`)
  const [, plain] = /^(?:(?:tcps?:)?\/\/)?([^/:()]+:\d+|(?<=\/\/)[^/:]+)(?:[/:]|$)/.exec(target) ?? []
  return parseHosts(plain ?? described.join())?.map((one) => ({ ...one, scheme: 'oracle' }))
}

function parseHostList(text: string): readonly Endpoint[] | undefined {
  // Go's MySQL driver ends the credentials at the last @ before the last slash.
  const [, dsn] = /^(?:.*@)?tcp\(([^()@]*|[^@/]*)\)\/[^/]*$/.exec(text) ?? []
  if (dsn !== undefined) return /\)\/.*@tcp\(/.test(text) ? [] : (parseHosts(dsn) ?? [])
  // Kafka's voters are `ID@HOST:PORT`.
  if (/^(?:\d+@[^@,]+(?:,|$))+$/.test(text) && text.includes(':')) return bare(text.replaceAll(/(?<=^|,)\d+@/g, ''))
  // The options of StackExchange.Redis follow its hosts.
  const [hosts = '', ...options] = text.split(/,\s*(?=\w+=)/)
  const isPassword = (one: string): boolean => /^password=/i.test(one)
  if (options.some((one) => one.includes('@')) && !options.some(isPassword)) return []
  const hasSpace = /\s/.test(hosts)
  if (hasSpace && hosts.includes('@')) return undefined
  const items = hosts
    .slice(hosts.lastIndexOf('@') + 1)
    .split(/["']?[,;\s]+["']?/)
    .filter(Boolean)
    // Thanos and Loki put the kind of lookup before the name.
    .map((item) => item.replace(/^dns\+|^dnssrv(?:noa)?\+(?:_[\w-]+\._\w+\.)?/, '').replace(/(?<=:\d+)[/?].*/, ''))
  const found = bare(items.join())
  if (hosts.includes('@'))
    return /[/?].*@/.test(hosts) && hosts.includes('=') ? [] : (found?.filter(({ port }) => port) ?? [])
  return found ?? (hasSpace ? undefined : [])
}

function bare(hosts: string): readonly Endpoint[] | undefined {
  return parseHosts(hosts)?.map((one) => ({ ...one, isBare: true }))
}

/** libpq separates its pairs with spaces, and escapes with a backslash. */
const libpqPair = /\s*([a-z_]+)\s*=\s*('(?:[^'\\]|\\.)*'|(?:[^\s'\\]|\\.)(?:[^\s\\]|\\.)*|)(?:\s+|$)/giy
/** ADO.NET and ODBC separate theirs with semicolons, and double a quote or a brace. */
const adoPair =
  /[\s;]*([a-z][\w .-]*)=\s*("(?:[^"]|"")*"|'(?:[^']|'')*'|\{(?:[^}]|\}\})*\}|[^;"'{\s][^;]*|)\s*(?:;[\s;]*|$)/giy
const hostKeyword = /^(?:host|server|data source|addr|address|network address)$/

function parseKeywords(value: string): readonly Endpoint[] | undefined {
  const readings = [libpqPair, adoPair].flatMap((pattern) => {
    const matches = [...value.matchAll(pattern)]
    const isWhole = matches.reduce((length, [pair]) => length + pair.length, 0) === value.length
    const pairs = matches.map(([, key = '', text = '']) => ({
      key: key.trim().toLowerCase(),
      text: text.trim().replace(/^["'{](.*).$/, '$1'),
    }))
    const [host, ...others] = pairs.filter(({ key }) => hostKeyword.test(key))
    if (!isWhole || host === undefined || others.length > 0) return []
    // SQL Server has `tcp:HOST\INSTANCE,PORT`.
    const hosts = host.text.replace(/^tcp:|\\\w+/g, '').replace(/, *(?=\d+$)/, ':')
    const port = hosts.includes(':') ? undefined : pairs.findLast(({ key }) => key === 'port')?.text
    const found = parseHosts(hosts.includes('$(') ? hosts : hosts.toLowerCase(), port)
    return found === undefined ? [] : [found]
  })
  const [first] = readings
  if (first === undefined) return /(?:^|[;\s])(?:password|pwd) *=/i.test(value) ? [] : undefined
  return readings.every((one) => JSON.stringify(one) === JSON.stringify(first)) ? first : []
}
