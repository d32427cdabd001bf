/** Every command, grouped and ordered as in `--help`. A command's modules load only when it runs. */
import type { AddCommand } from './command'

const groups: Readonly<Record<string, Readonly<Record<string, () => Promise<AddCommand>>>>> = {
  'Get started': {
    demo: async () => (await import('./demo/demo')).addDemo,
    ui: async () => (await import('./ui/ui')).addUi,
  },
  Diagnose: {
    check: async () => (await import('./check/check')).addCheck,
    explain: async () => (await import('./service/explain')).addExplain,
    path: async () => (await import('./path/path')).addPath,
    trace: async () => (await import('./trace/trace')).addTrace,
    collect: async () => (await import('./collect/collect')).addCollect,
    dns: async () => (await import('./dns/dns')).addDns,
  },
  'Work with policies': {
    policy: async () => (await import('./policy/policy')).addPolicy,
    generate: async () => (await import('./generate/generate')).addGenerate,
  },
  'Query recorded traffic': {
    top: async () => (await import('./broker/top')).addTop,
    flows: async () => (await import('./broker/flows')).addFlows,
    who: async () => (await import('./broker/who')).addWho,
    status: async () => (await import('./broker/status')).addStatus,
  },
  'Print expected state': {
    endpoints: async () => (await import('./service/endpoints')).addEndpoints,
    iptables: async () => (await import('./service/iptables')).addIptables,
    nftables: async () => (await import('./service/nftables')).addNftables,
    maps: async () => (await import('./maps/maps')).addMaps,
    'resolv-conf': async () => (await import('./dns/resolv-conf')).addResolvConf,
  },
  'Run components': {
    agent: async () => (await import('./agent/agent')).addAgent,
    controller: async () => (await import('./agent/controller')).addController,
    broker: async () => (await import('./broker/broker')).addBroker,
    backup: async () => (await import('./broker/backup')).addBackup,
    restore: async () => (await import('./broker/restore')).addRestore,
  },
  Other: {
    version: async () => (await import('./version-command')).addVersion,
    completion: async () => (await import('./completion')).addCompletion,
  },
}

const commands = Object.entries(groups).flatMap(([group, members]) =>
  Object.entries(members).map(([name, load]) => ({ group, name, load })),
)

/** Loads only the command that `argv` names. Help, completion and an unknown name load all commands. */
export async function loadCommands(argv: readonly string[]): Promise<readonly AddCommand[]> {
  if (argv.length === 1 && (argv[0] === '--version' || argv[0] === '-V')) return []
  const word = argv.find((one) => !one.startsWith('-'))
  const called = commands.filter(({ name }) => name === word && name !== 'completion')
  return Promise.all(
    (called.length === 0 ? commands : called).map(async ({ group, load }): Promise<AddCommand> => {
      const add = await load()
      return (program, context) => add(program.commandsGroup(`${group}:`), context)
    }),
  )
}
