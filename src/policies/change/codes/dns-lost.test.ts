import { expect, test } from 'vitest'
import { changedQueue, queuePolicy } from '../../../../test/support/changed-queue'

const egress = (rules: string): string => queuePolicy(`policyTypes: [Egress], egress: [${rules}]`)
const toWeb = '{to: [{podSelector: {matchLabels: {app: web}}}]}'
const dns = '{ports: [{port: 53, protocol: UDP}]}'
const lostDns = async (base: string, head: string) =>
  (await changedQueue(base, head)).items.filter(({ code }) => code === 'dns-lost').map(({ title }) => title)

test.each([
  ['its first egress policy', ''],
  ['the loss of its DNS rule', egress(`${toWeb}, ${dns}`)],
])('without a record, %s takes DNS from a workload', async (_, base) => {
  expect(await lostDns(base, egress(toWeb))).toEqual(['DNS stops for shop/queue'])
})

test.each([
  ['its port', dns],
  ['its namespace', '{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}]}'],
  ['an address', '{to: [{ipBlock: {cidr: 169.254.20.10/32}}]}'],
])('a rule that can reach a resolver by %s keeps DNS', async (_, rule) => {
  expect(await lostDns('', egress(`${toWeb}, ${rule}`))).toEqual([])
})
