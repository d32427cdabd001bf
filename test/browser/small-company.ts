/** A few namespaces of the untidy company, with all five intrusions. */
import { type Company, companyOf, intrusions } from '../../bench/company/company'

const whole = companyOf(1, 'calico')
const namespaceOf = (end: string): string[] => (end.includes('/') ? end.split('/', 1) : [])
const planted = intrusions.flatMap((truth) => whole.calls.find((call) => call.truth === truth) ?? [])
const kept = new Set([
  'kube-system',
  'ingress-nginx',
  ...planted.flatMap(({ client, server }) => [client, server].flatMap(namespaceOf)),
])

export const company: Company = {
  ...whole,
  namespaces: Object.fromEntries(Object.entries(whole.namespaces).filter(([name]) => kept.has(name))),
  workloads: whole.workloads.filter(({ namespace }) => kept.has(namespace)),
  calls: whole.calls.filter(({ client, server }) =>
    [client, server].flatMap(namespaceOf).every((name) => kept.has(name)),
  ),
}

export const intruders = company.calls.filter(({ truth }) => truth !== 'wanted' && truth !== 'harmless')

/** A worker that reads another team's database. */
export const theft = planted[intrusions.indexOf('stolen-password')]
export const [thiefNamespace] = namespaceOf(theft.client)
