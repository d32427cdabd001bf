/** The limits of a download: the allowed hosts, the timeout and the cache. */
import { mkdir, mkdtemp, rename, rm, stat } from 'node:fs/promises'
import { errorCodeOf, errorMessageOf } from '#base/failure'
import { escapeControlCharacters } from '#base/text'
import { join } from '#system/paths'
import { readProgramOutput } from '#system/programs'
import { cacheDirectory, digestOf } from '../../render-cache'

export type DownloadPolicy = {
  /** `HOST`, `HOST:PORT` or `*.DOMAIN`. If the list is undefined, every host is allowed. */
  readonly allowedHosts: readonly string[] | undefined
  readonly timeoutSeconds: number
  /** The hosts that timed out in this run. They are not tried again. */
  readonly silentHosts: Set<string>
}

/** The message is one line, and completes the name of the chart or base. */
export class DownloadFailure extends Error {}

const defaultPorts: Readonly<Record<string, string>> = { http: '80', https: '443', oci: '443', ssh: '22' }

/** Returns `HOST[:PORT]`, or undefined for any URL in which Helm, Git and Node.js could see different hosts. */
export function hostOf(url: string): string | undefined {
  const [, scheme = '', name, port] =
    /^(https?|oci|ssh):\/\/(?:[\w.-]+@)?([a-z\d][a-z\d.-]*|\[[a-f\d:]+\])(?::(\d+))?(?:\/[^\s\\]*)?$/i.exec(url) ?? []
  return (
    name && (port === undefined || port === defaultPorts[scheme.toLowerCase()] ? name : `${name}:${port}`).toLowerCase()
  )
}

/** Returns the host. */
export function requireAllowedHost(url: string, policy: DownloadPolicy): string {
  const host = hostOf(url)
  if (host === undefined) throw new DownloadFailure('its source is not an HTTP, OCI or SSH URL')
  if (!isAllowed(host, policy)) throw new DownloadFailure(`${host} is not in allowedHosts of .portolan.yaml`)
  return host
}

function isAllowed(host: string | undefined, { allowedHosts }: DownloadPolicy): boolean {
  if (host === undefined) return false
  const name = host.replace(/:\d+$/, '')
  const allows = (pattern: string): boolean =>
    [host, name].some((one) => (pattern.startsWith('*.') ? one.endsWith(pattern.slice(1)) : one === pattern))
  return allowedHosts?.some((pattern) => allows(pattern.toLowerCase())) ?? true
}

export function timeoutOf(host: string, { silentHosts, timeoutSeconds }: DownloadPolicy): DownloadFailure {
  silentHosts.add(host)
  return new DownloadFailure(`the download from ${host} did not finish in ${timeoutSeconds} s`)
}

type Run = { readonly host: string; readonly policy: DownloadPolicy; readonly directory: string }

/** Runs helm or git with the user's configuration and credentials, and without prompts. Returns the standard output. */
export async function runDownloader(tool: string, args: readonly string[], run: Run): Promise<string> {
  const { host, policy, directory } = run
  if (policy.silentHosts.has(host)) throw timeoutOf(host, policy)
  // Import lazily, because Node's HTTP and TLS modules slow the start of every command that reads a repository.
  const { startFilteringProxy } = await import('./filtering-proxy')
  // Helm has no option to limit its redirects, or the token service that a registry names.
  const proxy =
    tool === 'helm' && policy.allowedHosts !== undefined
      ? await startFilteringProxy(({ origin }) => isAllowed(hostOf(origin), policy), process.env)
      : undefined
  const output = readProgramOutput(tool, args, {
    cwd: directory,
    env: {
      ...process.env,
      ...proxy?.variables,
      // Git hooks set these variables to the user's repository.
      GIT_DIR: undefined,
      GIT_WORK_TREE: undefined,
      GIT_INDEX_FILE: undefined,
      GIT_TERMINAL_PROMPT: '0',
      GIT_LFS_SKIP_SMUDGE: '1',
      GIT_ALLOW_PROTOCOL: 'http:https:ssh',
      HELM_NO_PLUGINS: '1',
    },
    timeout: policy.timeoutSeconds * 1000,
  })
  return output.finally(proxy?.close).catch((error: { readonly stderr?: string; readonly killed?: boolean }) => {
    const [refused] = proxy?.refused ?? []
    if (refused !== undefined)
      throw new DownloadFailure(
        `${host} redirects to ${refused.host}; add ${refused.host} to allowedHosts of .portolan.yaml if you trust it`,
      )
    if (error.killed === true) throw timeoutOf(host, policy)
    if (errorCodeOf(error) === 'ENOENT') throw new DownloadFailure(`${tool} is not on the PATH`)
    const cause = (proxy?.failures.at(-1) || error.stderr?.trim() || errorMessageOf(error)).replace(
      /^[\s\S]*^(?:Error|fatal): /m,
      '',
    )
    throw new DownloadFailure(`${tool} failed: ${escapeControlCharacters(cause.replaceAll(/\s+/g, ' ').slice(-240))}`)
  })
}

/** A version range, a branch or a URL can name other content later. */
const lifetimeMilliseconds = { pinned: Number.POSITIVE_INFINITY, moving: 3600 * 1000, renew: Number.NEGATIVE_INFINITY }

/** Returns the cache directory for `key`. `fill` writes to a draft, so an interrupted download leaves no entry. */
export async function withDownloadCache(
  key: readonly unknown[],
  lifetime: keyof typeof lifetimeMilliseconds,
  fill: (directory: string) => Promise<unknown>,
): Promise<string> {
  const parent = cacheDirectory('downloads')
  const entry = join(parent, digestOf(...key).slice(0, 32))
  const stats = await stat(entry).catch(() => undefined)
  if (stats !== undefined && stats.mtimeMs > Date.now() - lifetimeMilliseconds[lifetime]) return entry
  const draft = await mkdir(parent, { recursive: true, mode: 0o700 })
    .then(() => mkdtemp(`${entry}.`))
    .catch((error: unknown) => {
      throw new DownloadFailure(`the cache cannot be written; set XDG_CACHE_HOME (${errorMessageOf(error)})`)
    })
  try {
    await fill(draft)
    if (stats !== undefined) await rm(entry, { recursive: true, force: true })
    // Another process can finish the same download first.
    await rename(draft, entry).catch(() => stat(entry))
    return entry
  } finally {
    await rm(draft, { recursive: true, force: true })
  }
}
