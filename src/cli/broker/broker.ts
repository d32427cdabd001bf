/** `portolan broker`: stores pods, Services and flows, resolves each flow's peer, and serves queries until interrupted. */

import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { badArgument, Failure } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import {
  buildTokenRegistry,
  type ConfiguredToken,
  type Scope,
  scopesByTokenFlag,
  tokenScopes,
  tokensOfEnvironment,
} from '#broker/auth/tokens'
import { systemClock } from '#broker/clock'
import { hidePasswords, type Logger, type LogLevel, openLog } from '#broker/log'
import { numericSettingSpecs, readSettings, type SettingFlags, type SettingName } from '#broker/settings'
import { type BrokerOptions, startBroker } from '#broker/start-broker'
import { limitCompilerMemory } from '#broker/store/engines/compiler-memory'
import { openStore } from '#broker/store/open-store'
import type { Store } from '#broker/store/store'
import { gather } from '#cli/options'
import type { ObjectFeed } from '#sources/object-feed'
import { join } from '#system/paths'
import type { CommandContext, ExitCode } from '../command'
import { selectsLiveCluster } from '../input/read-inputs-objects'
import type { Io } from '../io'
import { addFromOption } from '../options'
import { openFeed } from '../ui/open-feed'
import { version } from '../version'
import { type AccessFlags, addAccessOptions, certificateOf, connectClusterFor, readTokenSecret } from './access-options'
import { type ChosenDatabase, chooseDatabase, type DatabaseFlags, defaultDataDirectory } from './choose-database'
import { tokensOfDirectory } from './directory-tokens'
import { readToken } from './read-token'
import { parseListenAddress, waitForInterrupt } from './serving'

type BrokerFlags = AccessFlags &
  DatabaseFlags & {
    readonly watchCluster?: true
    readonly listen: string
    readonly insecure?: true
    readonly allowOrigin?: readonly string[]
    readonly logLevel: LogLevel
  } & Readonly<Record<string, unknown>>

const settingNames = Object.keys(numericSettingSpecs) as readonly SettingName[]

export function addBroker(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('broker')
    .description('Run the flow storage and query server')
    .option('--listen <ip:port>', 'Listen address', '127.0.0.1:8090')
    .option('--data <dir>', `Directory of the embedded database and the tokens (default: ${defaultDataDirectory})`)
    .option('--database <url>', 'PostgreSQL URL (or DATABASE_URL, which is not visible in ps)')
    .option('--reset-unreadable-data', 'If the embedded database is damaged, set its files aside and start empty')
    .option('--distribute', 'Shard flows over Citus workers; converts an existing database')
    .option('--read-only', 'Serve queries only, for example from a PostgreSQL replica')
    .option('--insecure', 'Create no tokens, so that anyone who can connect may read and write')
    .option('--allow-origin <origin>', 'Allow web pages of this origin, or * for all (repeatable)', gather)
  addFromOption(addAccessOptions(command))
    .option('--watch-cluster', 'Watch policies, Services, pods and nodes, for the web UI and to detect deleted nodes')
    .option('--kubeconfig <file>', 'Kubeconfig of the cluster to watch (implies --watch-cluster)')
    .option('--context <name>', 'Kubeconfig context to watch (implies --watch-cluster)')
  for (const scope of tokenScopes) {
    command
      .option(`--token-${scope} <token>`, `Token that may ${doings[scope]} (visible in ps)`)
      .option(`--token-${scope}-file <file>`, `File with the ${scope} token (or BROKER_TOKEN_${scope.toUpperCase()})`)
  }
  for (const name of settingNames) {
    const { flag, meaning, environment, fallback, least, most } = numericSettingSpecs[name]
    command.option(
      `--${flag} <number>`,
      `${meaning} (${least} to ${most}; default: ${fallback}, or ${environment})`,
      asNumber,
    )
  }
  command
    .addOption(
      new Option('--log-level <level>', 'Minimum log level')
        .choices(['debug', 'info', 'warn', 'error', 'silent'])
        .default('info'),
    )
    .action(async (flags: BrokerFlags) => {
      const authCluster = flags.kubernetesAuth && (await connectClusterFor(io, flags, '--kubernetes-auth'))
      const objects = await openObjects(io, flags)
      try {
        end(await runBroker(io, flags, { objects, authCluster }))
      } finally {
        objects?.close()
        authCluster?.close()
      }
    })
}

const doings: Readonly<Record<Scope, string>> = {
  read: 'read',
  ingest: 'report and read',
  admin: 'do everything',
}

function asNumber(text: string): string {
  if (/^\d{1,15}$/.test(text)) return text
  throw new InvalidArgumentError(`"${text}" is not a whole number.`)
}

async function openObjects(io: Io, flags: BrokerFlags): Promise<ObjectFeed | undefined> {
  if (flags.from !== undefined && flags.watchCluster === true) {
    throw badArgument('--from and --watch-cluster cannot be combined; remove one of them')
  }
  const isWanted = flags.from !== undefined || flags.watchCluster === true || selectsLiveCluster(flags)
  // Ingest must not depend on the API server.
  return isWanted ? openFeed(io, flags, { waits: false }) : undefined
}

async function runBroker(
  io: Io,
  flags: BrokerFlags,
  { objects, authCluster }: Pick<BrokerOptions, 'objects' | 'authCluster'>,
): Promise<ExitCode> {
  const listen = parseListenAddress(flags.listen)
  const log = openLog(io.err, flags.logLevel)
  const { settings, warnings } = readSettings(process.env, flagsOf(flags))
  const given = buildTokenRegistry([
    ...tokensOfEnvironment(process.env),
    ...tokensOfFlags(flags),
    ...(await readTokenSecret(io, flags)),
  ])
  for (const warning of [...warnings, ...given.warnings]) log.warn(warning)
  const certificate = certificateOf(flags)
  const place = chooseDatabase(flags, settings)
  // By default V8 lets the heap grow to four times its live size between collections.
  setFlagsFromString('--heap-growing-percent=50')
  if ('data' in place.options) limitCompilerMemory()
  const interrupted = waitForInterrupt()
  const store = await openPatiently(place, log)
  try {
    // The store has refused a mistyped directory by now.
    const tokenDirectory = given.isOpen && !authCluster && !flags.insecure ? tokenDirectoryOf(flags) : undefined
    const broker = await startBroker({
      listen,
      store,
      objects,
      authCluster,
      certificate,
      trustedProxies: flags.trustProxy,
      isReadOnly: flags.readOnly,
      settings,
      tokens: tokenDirectory === undefined ? given : buildTokenRegistry(tokensOfDirectory(tokenDirectory)),
      isInsecure: flags.insecure === true,
      allowedOrigins: flags.allowOrigin ?? [],
      version,
      clock: systemClock,
      log,
    })
    io.out(startLine(broker.url, place, store))
    if (tokenDirectory !== undefined) io.out(tokenLines(broker.url, tokenDirectory))
    for (const notice of store.notices) io.out(`${notice}\n`)
    const ending = await Promise.race([interrupted, store.lost])
    if (typeof ending === 'string') log.info({ signal: ending }, 'the broker is stopping')
    await broker.stop()
    if (typeof ending === 'string') return 0
    throw new Failure(ending.code, `${ending.message}; acknowledged writes are safe, so restart the broker`, ending)
  } catch (error) {
    await store.close()
    throw error
  }
}

/** A database that has no directory leaves the default one to the tokens. */
function tokenDirectoryOf({ data }: BrokerFlags): string {
  return data === undefined || data === ':memory:' ? defaultDataDirectory : data
}

function flagsOf(flags: BrokerFlags): SettingFlags {
  return Object.fromEntries(settingNames.map((name) => [name, textOf(flags, numericSettingSpecs[name].flag)]))
}

/** Commander stores `--late-resolve-interval` as `lateResolveInterval`. */
function textOf(flags: BrokerFlags, flag: string): string | undefined {
  const value = flags[flag.replace(/-([a-z])/g, (_dash, letter: string) => letter.toUpperCase())]
  return typeof value === 'string' ? value : undefined
}

function tokensOfFlags(flags: BrokerFlags): readonly ConfiguredToken[] {
  return tokenScopes.flatMap((scope) => {
    const [plain, file] = [`token-${scope}`, `token-${scope}-file`]
    const [value, path] = [textOf(flags, plain), textOf(flags, file)]
    return [
      ...(value === undefined ? [] : [{ source: `--${plain}`, value, scopes: scopesByTokenFlag[scope] }]),
      ...(path === undefined
        ? []
        : [{ source: `--${file}`, value: readToken(file, path), scopes: scopesByTokenFlag[scope] }]),
    ]
  })
}

const mostTries = 10
const pauseMs = 2000

/** Retries, because a database that starts at the same time as the broker may not be ready yet. */
async function openPatiently({ options, name }: ChosenDatabase, log: Logger): Promise<Store> {
  for (let tries = 1; ; tries++) {
    try {
      return await openStore(options)
    } catch (error) {
      const isAway = error instanceof Failure && error.code === 'database-unavailable'
      if (!isAway || tries === mostTries) throw error
      log.warn(
        { database: name, tries, reason: hidePasswords(error.message) },
        'the database is unavailable; trying again',
      )
      await sleep(pauseMs)
    }
  }
}

function startLine(url: string, { name }: ChosenDatabase, { engine }: Store): string {
  const kind = engine === 'postgres' ? 'PostgreSQL ' : ''
  // Programs parse this startup line to learn the port, so its wording must not change.
  return `portolan broker ${version} answers on ${url} (API at ${url}/docs); database: ${kind}${name}\n`
}

function tokenLines(url: string, directory: string): string {
  return `Every request needs a token. ${directory} has read.token, ingest.token and admin.token. For example:
  ${shellCommand`portolan flows --broker ${url} --token-file ${join(directory, 'read.token')}`}
`
}
