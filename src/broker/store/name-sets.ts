/** Interns label sets and edge ends, so that rows refer to them by ID. */

import { createHash } from 'node:crypto'
import type { Labels } from '#flows/ip-owner'
import { stableLabels } from '#flows/stable-labels'
import type { EdgeEndpoint } from '#wire/edge-record'
import { arrayLiteral, type Session } from './engines/engine'

/** Returns the ID of a label set, or null for unknown labels. */
export async function internLabels(session: Session, labels: Labels | null | undefined): Promise<number | null> {
  if (labels === null || labels === undefined) return null
  const text = jsonText(stableLabels(labels))
  const { rows } = await session.query<{ labels_id: number }>({
    name: 'labels-id',
    text: `with known as (select labels_id from label_sets where labels_hash = $1::uuid and unused_since is null),
      given as (insert into label_sets (labels_hash, labels) select $1::uuid, $2::jsonb where not exists (select from known)
        on conflict (labels_hash) do update set unused_since = null returning labels_id)
      select labels_id from given union all select labels_id from known`,
    values: [hashUuid(text), text],
  })
  return rows[0]?.labels_id ?? null
}

/** The same for a list. Returns the IDs in its order. */
export async function internLabelSets(
  session: Session,
  sets: readonly (Labels | null | undefined)[],
): Promise<readonly (number | null)[]> {
  const texts = sets.map((labels) => (labels === null || labels === undefined ? null : jsonText(stableLabels(labels))))
  const { rows } = await session.query<{ labels_id: number | null }>({
    text: `with asked as (
        select * from unnest($1::uuid[], $2::jsonb[]) with ordinality as a (labels_hash, labels, place)
      ), given as (
        insert into label_sets (labels_hash, labels)
        select distinct on (labels_hash) labels_hash, labels from asked a
        where labels_hash is not null and not exists (select from label_sets l where l.labels_hash = a.labels_hash and l.unused_since is null)
        order by labels_hash on conflict (labels_hash) do update set unused_since = null returning labels_hash, labels_id
      )
      select coalesce(given.labels_id, known.labels_id) as labels_id
      from asked left join given using (labels_hash) left join label_sets known using (labels_hash) order by place`,
    values: [arrayLiteral(texts.map((text) => text && hashUuid(text))), arrayLiteral(texts)],
  })
  return rows.map(({ labels_id }) => labels_id)
}

export async function internEdgeEndpoint(session: Session, end: EdgeEndpoint): Promise<number> {
  const [id] = await internEdgeEndpoints(session, [end])
  return id as number
}

/** Returns the IDs in the order of `ends`. */
export async function internEdgeEndpoints(session: Session, ends: readonly EdgeEndpoint[]): Promise<readonly number[]> {
  const { rows } = await session.query<{ end_id: number }>({
    text: `with asked as (
        select * from unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::text[], $6::text[]) with ordinality
          as a (end_hash, kind, namespace, workload_kind, workload_name, name, place)
      ), given as (
        insert into edge_ends (end_hash, kind, namespace, workload_kind, workload_name, name)
        select distinct on (end_hash) end_hash, kind, namespace, workload_kind, workload_name, name from asked a
        where not exists (select from edge_ends e where e.end_hash = a.end_hash and e.unused_since is null) order by end_hash
        on conflict (end_hash) do update set unused_since = null returning end_hash, end_id
      )
      select coalesce(given.end_id, known.end_id) as end_id
      from asked left join given using (end_hash) left join edge_ends known using (end_hash) order by place`,
    values: [
      arrayLiteral(ends.map(endHash)),
      arrayLiteral(ends.map(({ kind }) => kind)),
      arrayLiteral(ends.map(({ namespace }) => namespace)),
      arrayLiteral(ends.map(({ workload }) => workload?.kind ?? null)),
      arrayLiteral(ends.map(({ workload }) => workload?.name ?? null)),
      arrayLiteral(ends.map(({ name }) => name)),
    ],
  })
  return rows.map(({ end_id }) => end_id)
}

export function hashUuid(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32)
}

/** Removes NUL and replaces lone surrogates with U+FFFD, because jsonb cannot store either. */
export function jsonText(value: unknown): string {
  return JSON.stringify(value ?? null).replaceAll(
    /(?<!\\)((?:\\\\)*)\\u(?:0000|(d[89a-f][0-9a-f]{2}))/g,
    (_escape, before: string, half: string | undefined) => (half === undefined ? before : `${before}\ufffd`),
  )
}

export function jsonOrNull(value: unknown): string | null {
  return value === undefined || value === null ? null : jsonText(value)
}

function endHash({ kind, namespace, workload, name }: EdgeEndpoint): string {
  return hashUuid(JSON.stringify([kind, namespace, workload?.kind ?? null, workload?.name ?? null, name]))
}
