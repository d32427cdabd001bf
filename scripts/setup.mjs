/** Prepares a checkout: installs npm packages, builds the program and, for tests, installs system tools. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))

/** Names the lock file from which node_modules was installed. */
const stampPath = join(root, 'node_modules', '.portolan-setup')

/** On Windows, npm is a .cmd file. */
const npmNeedsShell = process.platform === 'win32'

/** The Debian packages that the kernel, database and cluster tests need. */
const systemPackages = [
  'bind9-dnsutils',
  'buildah',
  'busybox-static',
  'chromium-headless-shell',
  'conntrack',
  'containerd',
  'curl',
  'fish',
  'fonts-liberation',
  'gcc',
  'iperf3',
  'iproute2',
  'ipset',
  'iptables',
  'iputils-ping',
  'jq',
  'libc6-dev',
  'musl-tools',
  'nfacct',
  'nftables',
  'openssl',
  'postgresql',
  'python3',
  'qemu-user',
  'runc',
  'tcpdump',
  'tcpreplay',
  'wine',
  'wine64',
  'zsh',
]

/** Prints progress to stderr, so that stdout contains only results. */
export function say(text) {
  process.stderr.write(`${text}\n`)
}

/** Runs a command in the checkout and returns its exit code, or 127 if it could not start. */
export function runShown(command, args, env = {}) {
  const done = spawnSync(command, args, {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, ...env },
    shell: command === 'npm' && npmNeedsShell,
  })
  if (done.error) say(`${command} could not be started: ${done.error.message}`)
  return done.status ?? 127
}

/** Installs the locked npm packages unless node_modules already matches the lock file. */
export function installPackages() {
  const stamp = packageStamp()
  if (existsSync(stampPath) && readFileSync(stampPath, 'utf8') === stamp) return
  if (!holdsLockedPackages()) {
    say('installing npm packages (about 30 s) …')
    rmSync(stampPath, { force: true })
    const code = runShown('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'])
    if (code !== 0) {
      stop(
        `npm ci failed with code ${code}; its reason is above. If it is the network, run this again; if package.json and ` +
          'package-lock.json disagree, run `npm install` and commit the lock file.',
      )
    }
  }
  writeFileSync(stampPath, stamp)
}

/** Builds dist/main.js if it is missing or older than any source file. */
export function buildProgram() {
  const output = join(root, 'dist', 'main.js')
  const built = existsSync(output) ? statSync(output).mtimeMs : 0
  const sources = ['src', 'bin', 'package.json', 'package-lock.json', 'tsdown.config.ts', 'vite.config.ts'].map(
    (name) => join(root, name),
  )
  // The build bundles the packages, so it is also out of date after they were installed.
  if (built > Math.max(...[...sources, stampPath].map(newestChange))) return
  say('building dist/main.js (about a minute) …')
  const started = new Date()
  const done = spawnSync('npm', ['run', '--silent', 'build'], { cwd: root, encoding: 'utf8', shell: npmNeedsShell })
  if (done.status !== 0 || !existsSync(output)) {
    stop(`${done.stdout ?? ''}${done.stderr ?? ''}\nThe build failed. Fix the errors above, then run this again.`)
  }
  // Date the output at the start of the build, so that a file saved during the build triggers another one.
  utimesSync(output, started, started)
}

/**
 * Installs the Debian packages for the kernel tests. Returns the reason if those tests cannot run here, and exits if the
 * installation fails.
 */
export function installSystemTools() {
  if (process.platform !== 'linux') return 'kernel tests need Linux'
  if (process.getuid?.() !== 0) return 'kernel tests need root: they make network namespaces'
  if (!isDebian())
    return `kernel tests install their tools with apt, and this is not Debian: ${systemPackages.join(', ')}`
  const missing = systemPackages.filter((name) => !isInstalled(name))
  if (missing.length === 0) return undefined
  say(`installing Debian packages ${missing.join(', ')} (about a minute) …`)
  const update = runApt(['update'])
  const install = runApt(['install', '--yes', '--no-install-recommends', ...missing])
  if (install.code === 0) return undefined
  const why = `${update.code === 0 ? '' : update.output}${install.output}`
  return stop(
    `${why}\nThese packages could not be installed: ${missing.join(', ')}. Run \`apt-get update\` and ` +
      `\`apt-get install ${missing.join(' ')}\` manually, fix its errors, then run this again.`,
  )
}

function packageStamp() {
  const lock = createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex')
  return `${lock} node ${process.versions.node.split('.')[0]}\n`
}

/** Compares npm's record of installed packages with the lock file, to recognize a manual `npm ci`. */
function holdsLockedPackages() {
  const hidden = join(root, 'node_modules', '.package-lock.json')
  if (!existsSync(hidden)) return false
  const installed = JSON.parse(readFileSync(hidden, 'utf8')).packages
  const locked = Object.entries(JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages)
  const wanted = locked.filter(([path, entry]) => path !== '' && !entry.optional && !entry.devOptional)
  const foreign = Object.keys(installed).some((path) => !locked.some(([name]) => name === path))
  return !foreign && wanted.every(([path, entry]) => installed[path]?.integrity === entry.integrity)
}

function newestChange(path) {
  if (!existsSync(path)) return 0
  const { mtimeMs } = statSync(path)
  if (!statSync(path).isDirectory()) return mtimeMs
  return Math.max(mtimeMs, ...readdirSync(path).map((name) => newestChange(join(path, name))))
}

function isDebian() {
  const release = existsSync('/etc/os-release') ? readFileSync('/etc/os-release', 'utf8') : ''
  return /^ID(_LIKE)?=.*\bdebian\b/m.test(release)
}

function isInstalled(name) {
  const status = spawnSync('dpkg', ['--status', name], { encoding: 'utf8', env: { ...process.env, LC_ALL: 'C' } })
  return /^Status: install ok installed$/m.test(status.stdout ?? '')
}

/** Retries when the package lists are locked. apt itself waits only for the dpkg lock. */
function runApt(args) {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive', LC_ALL: 'C' }
  const options = ['-o', 'DPkg::Lock::Timeout=600', '-o', 'Acquire::Retries=3', '--quiet']
  for (let tries = 1; ; tries++) {
    const done = spawnSync('apt-get', [...options, ...args], { env, encoding: 'utf8', maxBuffer: 1 << 26 })
    const output = `${done.stdout ?? ''}${done.stderr ?? ''}${done.error?.message ?? ''}`
    const locked = done.status !== 0 && /Could not get lock|Unable to lock/.test(output)
    if (!locked || tries === 120) return { code: done.status ?? 127, output }
    if (tries === 1) say('waiting for another apt to finish …')
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5000)
  }
}

function stop(sentence) {
  say(sentence.trim())
  process.exit(1)
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  installPackages()
  buildProgram()
  say('ready: npx portolan --help')
}
