/** Keeps an agent from changing the pods of other nodes, or reporting flows in their name. */
import type { NodeReport } from '#wire/agent-report'
import { arrayText, type Session } from '../engine'

type PodName = { readonly namespace: string; readonly name: string; readonly uid?: string }

export async function keepOwnPods(session: Session, node: string, report: NodeReport): Promise<NodeReport> {
  const { node: self, ...rest } = report
  const selfName = self && { namespace: '', name: node, uid: self.uid }
  const named: readonly PodName[] = [
    ...report.pods,
    ...report.flows.map(({ pod }) => pod),
    ...(selfName ? [selfName] : []),
  ]
  if (named.length === 0) return report
  // A name can move between nodes, as in a StatefulSet. A UID cannot.
  const { rows } = await session.query<{ key: string }>({
    text: `select uid as key from pods where uid = any($2::text[]) and node_name <> $1
      union all
      select namespace || '/' || name from pods where name = any($3::text[]) group by namespace, name having bool_and(node_name <> $1)`,
    values: [
      node,
      arrayText([...new Set(named.flatMap(({ uid }) => uid ?? []))]),
      arrayText(named.flatMap(({ uid, name }) => (uid ? [] : name))),
    ],
  })
  const foreign = new Set(rows.map(({ key }) => key))
  const isOwn = ({ uid, namespace, name }: PodName): boolean => !foreign.has(uid ?? `${namespace}/${name}`)
  return {
    ...(selfName && isOwn(selfName) ? report : rest),
    pods: report.pods.filter(isOwn),
    flows: report.flows.filter(({ pod }) => isOwn(pod)),
  }
}
