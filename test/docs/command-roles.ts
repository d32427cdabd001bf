/** The narrow read-only roles, with the commands that each is for. `check` and `explain` need the whole reader role. */
export const commandRoles = [
  {
    name: 'portolan-services',
    commands: ['endpoints', 'iptables', 'nftables', 'trace', 'dns', 'resolv-conf', 'generate'],
  },
  {
    name: 'portolan-policies',
    commands: [
      'policy eval',
      'policy reach',
      'policy matrix',
      'policy diff',
      'policy lint',
      'policy audit',
      'policy trial',
    ],
  },
  { name: 'portolan-cilium', commands: ['maps', 'maps diff', 'path'] },
  { name: 'portolan-traffic', commands: ['policy explain', 'policy show'] },
] as const
