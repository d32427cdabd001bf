/** The flow capture options of `portolan agent`. */
import { type Command, InvalidArgumentError } from 'commander'
import type { CaptureOptions, RunningCapture } from '#agent/capture/start-capture'
import { badArgument } from '#base/failure'
import { brokerToken, parseBrokerUrl } from '../broker/broker-address'
import { asBoolean } from '../options'
import { version } from '../version'

export type CaptureFlags = {
  readonly broker?: string
  readonly tokenFile?: string
  readonly spool?: string
  readonly spoolSize?: number
  readonly hubbleFile?: string
  readonly captureEntries?: number
  readonly nodeState?: boolean
  readonly ciliumBpffs?: string
}

const defaults = { spoolSize: 256, captureEntries: 65_536 } as const

export function addCaptureOptions(agent: Command): Command {
  return agent
    .option('--broker <url>', "Capture this node's flows and report them, with its pods, to this broker")
    .option('--token-file <file>', 'File with the token for the broker (or PORTOLAN_TOKEN)')
    .option('--spool <dir>', 'Keep unsent reports in this directory (default: in memory)')
    .option('--spool-size <MiB>', `Size limit of the spool (default: ${defaults.spoolSize})`, asSize)
    .option('--node-state <true|false>', 'Send rules, routes and links when the broker asks (default: true)', asBoolean)
    .option('--cilium-bpffs <dir>', "The BPF filesystem with Cilium's maps (default: /sys/fs/bpf)")
    .option('--hubble-file <file>', "Read flows from Hubble's export file instead of capturing packets")
    .option(
      '--capture-entries <count>',
      `Active connections that fit the capture map (default: ${defaults.captureEntries})`,
      asSize,
    )
}

/** Validates the capture flags before the agent changes anything on the node. */
export function checkCaptureFlags(flags: CaptureFlags): void {
  const requirements = [
    ['--token-file', flags.tokenFile, '--broker', flags.broker],
    ['--spool', flags.spool, '--broker', flags.broker],
    ['--hubble-file', flags.hubbleFile, '--broker', flags.broker],
    ['--capture-entries', flags.captureEntries, '--broker', flags.broker],
    ['--spool-size', flags.spoolSize, '--spool', flags.spool],
  ] as const
  for (const [option, value, required, given] of requirements) {
    if (value !== undefined && given === undefined) throw badArgument(`${option} requires ${required}`)
  }
  if (flags.broker === undefined) return
  parseBrokerUrl(flags.broker)
  brokerToken(flags)
}

export async function startAgentCapture(
  flags: CaptureFlags & { readonly broker: string },
  context: Pick<CaptureOptions, 'node' | 'client' | 'enforcement' | 'log'>,
): Promise<RunningCapture> {
  const { startCapture } = await import('#agent/capture/start-capture')
  const { createBrokerPoster: brokerPoster } = await import('#sources/broker-post')
  const { nativeWithFaults: nativeOf } = await import('#agent/kernel/faults')
  const native: CaptureOptions['native'] = () => nativeOf(process.env.PORTOLAN_FAULTS ?? '')
  const collect: CaptureOptions['collect'] = async (request) => {
    const { collectSnapshot } = await import('#agent/kernel/node-state/collect-snapshot')
    return collectSnapshot({ node: context.node, native, bpffs: flags.ciliumBpffs ?? '/sys/fs/bpf' }, request)
  }
  return startCapture({
    ...context,
    version,
    post: brokerPoster(parseBrokerUrl(flags.broker), () => brokerToken(flags)),
    spool: { directory: flags.spool, maxBytes: (flags.spoolSize ?? defaults.spoolSize) * 2 ** 20 },
    hubbleFile: flags.hubbleFile,
    mapEntries: flags.captureEntries ?? defaults.captureEntries,
    native,
    collect: flags.nodeState === false ? undefined : collect,
  })
}

function asSize(text: string): number {
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('Specify a whole number from 1 to 999999.')
}
