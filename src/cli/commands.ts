/** Every command, in the order `--help` lists them; each loads the rooms it needs when it is asked for. */
import type { AddCommand } from './command'

type CommandEntry = { readonly name: string; readonly load: () => Promise<AddCommand> }

const commands: readonly CommandEntry[] = [
  { name: 'endpoints', load: async () => (await import('./service/endpoints')).addEndpoints },
  { name: 'iptables', load: async () => (await import('./service/iptables')).addIptables },
  { name: 'nftables', load: async () => (await import('./service/nftables')).addNftables },
  { name: 'trace', load: async () => (await import('./trace/trace')).addTrace },
  { name: 'explain', load: async () => (await import('./service/explain')).addExplain },
  { name: 'dns', load: async () => (await import('./dns/dns')).addDns },
  { name: 'resolv-conf', load: async () => (await import('./dns/resolv-conf')).addResolvConf },
  { name: 'policy', load: async () => (await import('./policy/policy')).addPolicy },
  { name: 'maps', load: async () => (await import('./maps/maps')).addMaps },
  { name: 'path', load: async () => (await import('./path/path')).addPath },
  { name: 'generate', load: async () => (await import('./generate/generate')).addGenerate },
  { name: 'ui', load: async () => (await import('./ui/ui')).addUi },
  { name: 'broker', load: async () => (await import('./broker/broker')).addBroker },
  { name: 'flows', load: async () => (await import('./broker/flows')).addFlows },
  { name: 'who', load: async () => (await import('./broker/who')).addWho },
  { name: 'status', load: async () => (await import('./broker/status')).addStatus },
  { name: 'agent', load: async () => (await import('./agent/agent')).addAgent },
  { name: 'controller', load: async () => (await import('./agent/controller')).addController },
  { name: 'demo', load: async () => (await import('./demo/demo')).addDemo },
]

/** The one that the command line `argv` calls; all of them where it asks for help or names none that there is. */
export async function loadCommands(argv: readonly string[]): Promise<readonly AddCommand[]> {
  const word = argv.find((one) => !one.startsWith('-'))
  const called = commands.filter(({ name }) => name === word)
  return Promise.all((called.length === 0 ? commands : called).map(({ load }) => load()))
}
