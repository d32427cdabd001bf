/** The labels and lifetimes of namespaces. A deleted one stays for as long as a stored connection can name it. */
import type { KnownNamespace } from '#flows/directory'
import type { Instant } from '#flows/instant'
import type { ReportedNamespace } from '#wire/namespace-record'
import type { Session } from '../engines/engine'
import { jsonText } from '../name-sets'
import { instantSql } from '../owners/pod-rows'
import { timeSql } from './node-gaps'

/**
 * A namespace that the report lacks is deleted. The controller and each broker report on their own, so the absence of one that
 * was just created proves nothing.
 */
export async function putNamespaces(
  session: Session,
  namespaces: readonly ReportedNamespace[],
  now: Instant,
): Promise<void> {
  await session.query({
    text: `with given as materialized (
        select distinct on (name) name, labels, least(${timeSql('"createdAt"')}, ${instantSql(2)}) as first_seen,
          case when "isDeleted" then ${instantSql(2)} end as deleted_at
        from jsonb_to_recordset($1::jsonb) as item (name text, labels jsonb, "createdAt" float8, "isDeleted" boolean)
        order by name, "isDeleted" is true
      ), missing as (
        select name, labels, first_seen, ${instantSql(2)} from namespaces
        where deleted_at is null and first_seen < ${instantSql(2)} - interval '1 minute' and name not in (select name from given)
      ), changed as (
        select g.* from given g left join namespaces n using (name)
        where (n.labels, n.deleted_at is null) is distinct from (g.labels, g.deleted_at is null)
      )
      insert into namespaces select * from changed union all select * from missing order by 1
      on conflict (name) do update set labels = excluded.labels, deleted_at = excluded.deleted_at`,
    values: [jsonText(namespaces), now],
  })
}

export async function readNamespaces(session: Session): Promise<readonly KnownNamespace[]> {
  const { rows } = await session.query<KnownNamespace>({
    text: 'select name, labels, first_seen as "firstSeen", deleted_at as "deletedAt" from namespaces order by name',
  })
  return rows
}

/** Flows can be kept for longer than the memory. `edge_ends` has the ends of all of them. */
export async function forgetNamespaces(session: Session, deletedBefore: Instant): Promise<void> {
  await session.query({
    text: `delete from namespaces n where deleted_at < ${instantSql(1)}
      and not exists (select from edge_ends where namespace = n.name)
      and not exists (select from remembered_flows where pod_namespace = n.name)
      and not exists (select from remembered_flows where peer_namespace = n.name)`,
    values: [deletedBefore],
  })
}
