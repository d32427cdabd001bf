/** A network namespace that runs processes: the lab's hub, a node or a pod. */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { fileURLToPath } from 'node:url'
import { createNamespaces, endWithUs, inside, removeNamespaces } from '../kernel/namespace'
import { mustRun } from '../kernel/run-command'

export type Env = Readonly<Record<string, string | undefined>>
export type RunOptions = { readonly env?: Env; readonly input?: string; readonly cwd?: string }

export type LabProcess = {
  readonly child: ChildProcess
  readonly stdout: () => string
  /** The end of stdout and stderr, interleaved. */
  readonly output: () => string
  /** The exit status, or the signal's name. */
  readonly ended: Promise<number | string>
  readonly stop: (signal?: NodeJS.Signals) => Promise<number | string>
}

export type Host = {
  readonly netns: string
  readonly spawn: (command: readonly string[], options?: RunOptions) => LabProcess
  /** Resolves to stdout. Rejects with the output if the command fails. */
  readonly run: (command: readonly string[], options?: RunOptions) => Promise<string>
  /** Runs `ip` subcommands. */
  readonly configure: (commands: readonly string[]) => void
  /** Returns a port on the caller's 127.0.0.1 that leads to `address:port` as this host reaches it. */
  readonly forward: (port: number, address?: string) => Promise<number>
  /** Kills the host's processes and removes its namespace. */
  readonly destroy: () => Promise<void>
}

const keptOutput = 200_000
/** Each of these is private to a network namespace. */
const sysctls = {
  'ipv4/ip_forward': 1,
  'ipv6/conf/all/forwarding': 1,
  'ipv6/conf/all/accept_dad': 0,
  'ipv6/conf/default/accept_dad': 0,
}

export function createHost(label: string, env: Env): Host {
  const [netns = ''] = createNamespaces([label])
  const settings = Object.entries(sysctls).map(([name, value]) => `echo ${value} >/proc/sys/net/${name}`)
  mustRun(inside(netns, ['sh', '-ec', [...settings, 'ip link set lo up'].join('\n')]))
  const running = new Set<LabProcess>()

  function start(command: readonly string[], options: RunOptions = {}, stdio: StdioOptions = 'pipe'): LabProcess {
    // The parent death signal covers a test worker that is killed outright.
    const args = ['--pdeathsig', 'KILL', ...inside(netns, command)]
    const started = supervise(spawn('setpriv', args, { env: { ...env, ...options.env }, cwd: options.cwd, stdio }))
    if (options.input !== undefined) started.child.stdin?.end(options.input)
    running.add(started)
    void started.ended.then(() => running.delete(started))
    return started
  }

  return {
    netns,
    spawn: start,
    async run(command, options) {
      const started = start(command, { input: '', ...options })
      const status = await started.ended
      if (status !== 0) throw new Error(`${command.join(' ')} exited with ${status}:\n${started.output()}`)
      return started.stdout()
    },
    configure: (commands) => void mustRun(['ip', '-n', netns, '-batch', '-'], `${commands.join('\n')}\n`),
    async forward(port, address = '127.0.0.1') {
      const server = createServer().listen(0, '127.0.0.1')
      await once(server, 'listening')
      const local = (server.address() as AddressInfo).port
      const script = fileURLToPath(new URL('forward-port.mjs', import.meta.url))
      const { child } = start([process.execPath, script, address, String(port)], {}, ['ignore', 'pipe', 'pipe', 'ipc'])
      child.send('listener', server)
      await once(child, 'message')
      server.close()
      return local
    },
    async destroy() {
      await Promise.all([...running].map((one) => one.stop('SIGKILL')))
      removeNamespaces([netns])
    },
  }
}

function supervise(child: ChildProcess): LabProcess {
  endWithUs(child)
  let stdout = ''
  let output = ''
  child.stdin?.on('error', () => {})
  child.stdout?.setEncoding('utf8').on('data', (text) => {
    stdout += text
  })
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (text) => {
      output = (output + text).slice(-keptOutput)
    })
  }
  const ended = new Promise<number | string>((resolve) => {
    child.once('close', (code, signal) => resolve(code ?? signal ?? ''))
    // A grandchild of a killed process can keep the pipes open.
    child.once('exit', (_, signal) => signal !== null && resolve(signal))
  })
  return {
    child,
    ended,
    stdout: () => stdout,
    output: () => output,
    stop(signal = 'SIGTERM') {
      child.kill(signal)
      return ended
    },
  }
}
