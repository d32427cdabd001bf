/** Builds the memory's part of the store over a database. */
import type { KnownWorkload, OpenOutage } from '#flows/directory'
import { arrayLiteral, type Engine } from '../engines/engine'
import { jsonText } from '../name-sets'
import { streamPages } from '../reads/paging'
import type { MemoryStore } from './memory-store'
import { putNamespaces, readNamespaces } from './namespaces'
import { readRememberedFlows, readRememberedPods } from './read-remembered'
import { readHistory } from './workload-runs'

export function createMemoryStore(engine: Engine): MemoryStore {
  return {
    putWorkloads: (workloads) => putWorkloads(engine, workloads),
    async workloads() {
      const text = 'select json_agg(record order by namespace, kind, name)::text as list from workloads'
      return JSON.parse((await engine.query<{ list: string | null }>({ text })).rows[0]?.list ?? '[]')
    },
    putNamespaces: (namespaces, now) => putNamespaces(engine, namespaces, now),
    namespaces: () => readNamespaces(engine),
    history: () => readHistory(engine),
    async forgottenAgents() {
      const text = 'select node, since as "from" from node_gaps where until is null order by node'
      return (await engine.query<OpenOutage>({ text })).rows
    },
    async nodesOf(namespaces) {
      const text =
        'select distinct node_name as node from pods where namespace = any($1::text[]) and node_name is not null'
      return (await engine.query<{ node: string }>({ text, values: [arrayLiteral(namespaces)] })).rows.map(
        ({ node }) => node,
      )
    },
    streamFlows: (filter) => streamPages((page) => readRememberedFlows(engine, filter, page)),
    pods: (filter) => readRememberedPods(engine, filter),
  }
}

async function putWorkloads(engine: Engine, workloads: readonly KnownWorkload[]): Promise<void> {
  await engine.query({
    text: `with given as materialized (
        select distinct on (1, 2, 3) record ->> 'namespace' as namespace, record ->> 'kind' as kind, record ->> 'name' as name, record
        from jsonb_array_elements($1::jsonb) record
      ), deleted as (
        delete from workloads where (namespace, kind, name) in (
          select namespace, kind, name from workloads except select namespace, kind, name from given)
      )
      insert into workloads select * from (select * from given except select * from workloads) changed order by 1, 2, 3
      on conflict (namespace, kind, name) do update set record = excluded.record`,
    values: [jsonText(workloads)],
  })
}
