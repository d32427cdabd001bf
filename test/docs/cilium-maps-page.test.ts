/** Checks the table of Cilium maps by version against the output of `maps`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ciliumVersions } from '#objects/model/cilium-version'
import { askMaps, egressPolicy, service, worldConfig } from '../cilium/build-maps'
import { cnp } from '../policy/evaluate-cilium'
import { node } from '../policy/policy-objects'

const page = readFileSync(join(import.meta.dirname, '../..', 'src/network/cilium/README.md'), 'utf8')
const section = page.slice(page.indexOf('## Cilium maps'))
const table = section
  .slice(0, section.indexOf('\n\n-'))
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .map((line) => line.slice(2, -2).split(' | '))

type Said = { readonly name: string; readonly sizes: string }

/** Returns each version's cell, inheriting values from earlier versions. */
function said(title: string): readonly Said[] {
  const [, ...cells] = table.find(([name]) => name === title) ?? []
  let [name, sizes] = ['', '']
  return cells.map((cell) => {
    name = /`(cilium_\w+)`/.exec(cell)?.[1] ?? name
    sizes = /(\d+ → \d+)/.exec(cell.replace(/and `….*/, ''))?.[1] ?? sizes
    return { name, sizes }
  })
}

const range = { ports: [{ port: '8080', endPort: 8087, protocol: 'TCP' }] }
const objects = [
  { ...node('node-b', '192.168.1.11', { egress: 'true' }), spec: { podCIDRs: ['10.244.2.0/24'] } },
  egressPolicy(),
  {
    ...service('business/server', { type: 'LoadBalancer' }),
    status: { loadBalancer: { ingress: [{ ip: '192.0.2.80' }] } },
  },
  cnp('business/p', { endpointSelector: { matchLabels: { app: 'server' } }, ingress: [{ toPorts: [range] }] }),
]
const config = { ...worldConfig, 'enable-ipv6': 'true' }
const asked = ciliumVersions.map((version) => askMaps(objects, { version, config }))

test('the documented map table has a column for each Cilium version', () => {
  expect(table[0]?.slice(1)).toEqual(ciliumVersions)
  expect(table.map(([title]) => title).slice(1)).toEqual([
    'endpoints',
    'identities by prefix',
    'pod CIDRs',
    'policy',
    'port ranges in text',
    'services',
    'backends in text',
    'egress gateway',
  ])
})

test.each(['endpoints', 'identities by prefix', 'policy', 'services', 'egress gateway'])(
  'the documented map names and sizes match the model: %s',
  (title) => {
    const found = said(title).map(({ name }, index) => {
      const own = new RegExp(`^${name.replace(/_N$/, '_\\d+')}$`)
      const layout = asked[index]?.dumped.find(({ layout }) => own.test(layout.name))?.layout
      return { name, sizes: layout === undefined ? 'none' : `${layout.keySize} → ${layout.valueSize}` }
    })
    expect(found).toEqual(said(title))
  },
)

/** Returns, per version, whether a matching map or text exists. */
function has(wanted: RegExp): readonly boolean[] {
  return asked.map(({ dumped }) =>
    dumped.some(({ layout, rows }) => rows.some(({ key, value }) => wanted.test(`${layout.name} ${key} ${value}`))),
  )
}

test.each([
  ['the tunnel map exists up to Cilium 1.17', /^cilium_tunnel_map /, [true, true, false, false, false]],
  [
    'remote pod CIDRs are ipcache entries from Cilium 1.18',
    /ipcache\S* 10\.244\.2\.0\/24 identity=9 /,
    [false, false, true, true, true],
  ],
  ['ipcache entries print nodeid up to Cilium 1.16', /^cilium_ipcache .* nodeid=/, [true, false, false, false, false]],
  ['ipcache entries print flags from Cilium 1.17', /^cilium_ipcache\S* .* flags=/, [false, true, true, true, true]],
  ['ipcache entries have the hastunnel flag from Cilium 1.18', /flags=hastunnel/, [false, false, true, true, true]],
  ['parent_ifindex', /parent_ifindex/, [false, false, true, true, true]],
  ['port ranges print as base/length in Cilium 1.16', /0x1f90\/13\/TCP/, [true, false, false, false, false]],
  ['port ranges print as first-last from Cilium 1.17', /8080-8087\/TCP/, [false, true, true, true, true]],
  [
    'service keys include the protocol from Cilium 1.17',
    /services_v2 10\.96\.0\.50:80\/TCP \(0\)/,
    [false, true, true, true, true],
  ],
  [
    'a load balancer IP has a wildcard frontend from Cilium 1.19',
    /services_v2 192\.0\.2\.80:0\/ANY/,
    [false, false, false, true, true],
  ],
  [
    'backends have the protocol ANY in Cilium 1.16',
    /backends_v3 \d+ ANY:\/\/10\.244\.1\.20:8080/,
    [true, false, false, false, false],
  ],
  [
    'backends print their protocol and port in Cilium 1.17',
    /backends_v3 \d+ TCP:\/\/10\.244\.1\.20:8080/,
    [false, true, false, false, false],
  ],
  [
    'backends print without their port from Cilium 1.18',
    /backends_v3 \d+ TCP:\/\/10\.244\.1\.20(?!:)/,
    [false, false, true, true, true],
  ],
])('%s', (_, wanted, versions) => {
  expect(has(wanted)).toEqual(versions)
})

test('the IPv6 egress gateway map exists from 1.18', () => {
  const sizes = asked.map(({ dumped }) => {
    const six = dumped.find(({ layout }) => layout.name === 'cilium_egress_gw_policy_v6')?.layout
    return six === undefined ? 'none' : `${six.keySize} → ${six.valueSize}`
  })
  expect(sizes).toEqual(['none', 'none', '36 → 40', '36 → 40', '36 → 40'])
})
