/** Current policies: those of one workload, coverage by namespace, and unused rules. */
import { useMutation, useQuery } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { api, bodyOf } from '../api/client'
import { useServer } from '../api/use-server'
import { download } from '../parts/download'
import { Notice } from '../parts/states'
import { type TimeRange, useUrl } from '../shell/use-url'

function usePolicies(query: Partial<TimeRange>) {
  const enabled = useServer().data?.hasObjects === true
  return useQuery({
    queryKey: ['policies', query],
    queryFn: () => bodyOf(api.GET('/api/v1/policies', { params: { query } })),
    enabled,
  }).data
}

export function WorkloadPolicies({ id }: { readonly id: string }): ReactNode {
  const workload = usePolicies({})?.workloads.find((one) => one.id === id)
  return (
    workload && (
      <section>
        <h3>Policies</h3>
        <p>Ingress: {workload.ingress.policies.join(', ') || 'no known policy'}</p>
        <p>Egress: {workload.egress.policies.join(', ') || 'no known policy'}</p>
      </section>
    )
  )
}

export function Coverage(): ReactNode {
  const { range } = useUrl()
  const list = usePolicies(range)
  const draft = useMutation({
    mutationFn: async (namespace: string) => {
      const { policies, warnings } = await bodyOf(
        api.GET('/api/v1/builder/namespace', { params: { query: { namespace, kind: 'networkpolicy', ...range } } }),
      )
      download(`${namespace}-policies.yaml`, policies.map(({ yaml }) => yaml).join('---\n'))
      return warnings
    },
  })
  return (
    list && (
      <section className="box section">
        <header>
          <h2>Coverage by namespace</h2>
        </header>
        {[...list.gaps, ...(draft.data ?? []), ...(draft.error ? [draft.error.message] : [])].map((text) => (
          <Notice key={text}>{text}</Notice>
        ))}
        <table>
          <thead>
            <tr>
              <th>Namespace</th>
              <th>Ingress isolated</th>
              <th>Egress isolated</th>
              <th>Unused rules</th>
              <th>Draft</th>
            </tr>
          </thead>
          <tbody>
            {list.namespaces.map(({ name, workloads, ingress, egress }) => (
              <tr key={name}>
                <td>
                  <b>{name}</b>
                </td>
                <td>
                  {ingress} of {workloads}
                </td>
                <td>
                  {egress} of {workloads}
                </td>
                <td>
                  {list.policies
                    .filter(({ namespace }) => namespace === name)
                    .flatMap((policy) =>
                      policy.rules
                        .filter(({ usage }) => usage === 'unused')
                        .map(({ path, text }) => (
                          <p key={policy.name + path}>
                            {policy.name} {path}
                            <small>{text}</small>
                          </p>
                        )),
                    )}
                </td>
                <td>
                  <button
                    type="button"
                    className="link"
                    aria-label={`Download policies for ${name}`}
                    onClick={() => draft.mutate(name)}
                  >
                    Download policies
                  </button>
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </section>
    )
  )
}
