/** The kguardian-compatible pod routes. */

import Type from 'typebox'
import { canonicalAddress } from '#flows/address'
import { parseInstant } from '#flows/instant'
import type { StoredPod } from '#flows/stored-owner'
import { checkPod, checkTermination } from '#wire/check-report'
import { PodRecord, PostedPod, PostedTermination, printPodRecord, readPostedPod } from '#wire/pod-record'
import { Problem } from '#wire/problem'
import { blankAsNull } from '#wire/traffic-row'
import type { App } from '../app'
import type { Broker } from '../broker'
import { limitRows } from '../http/read-limit'
import { hasErrors, rejectFields } from '../http/send-problem'
import { streamResponse } from '../http/stream-response'

const tags = ['compatible']

/** kguardian clients match this exact text. */
export const notFoundBody = 'No data found'

export function addPodRoutes(app: App, broker: Broker): void {
  addPodWrites(app, broker)
  addPodReads(app, broker)
  addPodByAddress(app, broker)
  addSyscalls(app)
}

/** Portolan records no system calls, but kguardian's controller would retry a 404 forever. */
function addSyscalls(app: App): void {
  const post = {
    tags,
    summary: 'Accept and discard system calls',
    body: Type.Unknown(),
    response: { 200: Type.Integer() },
  }
  app.post('/pod/syscalls', { config: { access: 'ingest' }, schema: post }, async () => 0)
  const get = {
    tags,
    summary: 'Return an empty list of system calls',
    params: Type.Object({ name: Type.String() }),
    response: { 200: Type.Array(Type.Unknown()) },
  }
  app.get('/pod/syscalls/:name', { config: { access: 'read' }, schema: get }, async () => [])
}

function addPodWrites(app: App, { store, clock, log }: Broker): void {
  app.post(
    '/pod/spec',
    {
      config: { access: 'ingest' },
      schema: {
        tags,
        summary: 'Report a pod',
        body: PostedPod,
        response: { 200: Type.Union([PodRecord, PostedPod]), 422: Problem },
      },
    },
    async ({ body }, reply) => {
      if (body.pod_name.trim() === '') {
        log.warn('a pod without a name was posted; it is not stored')
        return body
      }
      const now = clock.now()
      const pod = readPostedPod(body)
      const errors = checkPod(pod)
      if (hasErrors(errors)) return rejectFields(reply, errors)
      const stored = await store.putPod(pod, now)
      if (body.is_dead === true) {
        const { name, namespace, uid } = pod
        await store.markDead({ name, namespace, ...(uid !== null && { uid }) }, now)
      }
      if (stored === undefined) return body
      return { ...printPodRecord(stored), is_dead: body.is_dead === true || stored.isDead }
    },
  )
  app.post(
    '/pod/mark_dead',
    {
      config: { access: 'ingest' },
      schema: {
        tags,
        summary: 'Report a terminated pod',
        body: PostedTermination,
        response: { 200: Type.Integer({ description: 'Pods marked as terminated' }), 422: Problem },
      },
    },
    async ({ body }, reply) => {
      if (body.pod_name.trim() === '') return 0
      const errors = checkTermination(body)
      if (hasErrors(errors)) return rejectFields(reply, errors)
      const [address, namespace, uid] = [body.pod_ip, body.pod_namespace, body.pod_uid].map(blankAsNull)
      if (address == null) log.warn({ pod: body.pod_name }, 'a terminated pod was matched by name only')
      return store.markDead(
        {
          name: body.pod_name,
          ...(address != null && { address }),
          ...(namespace != null && { namespace }),
          ...(uid != null && { uid }),
        },
        clock.now(),
      )
    },
  )
}

function addPodReads(app: App, { store, log }: Broker): void {
  app.get(
    '/pod/info',
    {
      config: { access: 'read' },
      schema: { tags, summary: 'List the newest pod of each name', response: { 200: Type.Array(PodRecord) } },
    },
    async (request, reply) =>
      streamResponse(reply, {
        pages: newestOfEachName(store.streamPods({ visibleNamespaces: request.caller?.namespaces })),
        print: printPodRecord,
        as: 'array',
        log,
      }),
  )
  app.get(
    '/pod/list/:node',
    {
      config: { access: 'read' },
      schema: {
        tags,
        summary: 'List the running pods of a node',
        params: Type.Object({ node: Type.String() }),
        response: { 200: Type.Array(PodRecord) },
      },
    },
    async ({ params: { node } }, { request }) => {
      const pods = await limitRows(
        store.streamPods({ nodeName: node, isDead: false, visibleNamespaces: request.caller?.namespaces }),
        maxOfANode,
      )
      return pods.map(printPodRecord)
    },
  )
  app.get(
    '/pod/name/:name',
    {
      config: { access: 'read' },
      schema: {
        tags,
        summary: 'Get the newest pod with a name',
        params: Type.Object({ name: Type.String() }),
        querystring: Type.Object({
          namespace: Type.Optional(Type.String({ description: 'Defaults to all namespaces' })),
        }),
        response: { 200: PodRecord, 404: Type.String() },
      },
    },
    async ({ params: { name }, query: { namespace } }, reply) => {
      const pod = await store.podByName(name, blankAsNull(namespace) ?? undefined)
      return pod === undefined
        ? reply.code(404).type('text/plain').serializer(String).send(notFoundBody)
        : printPodRecord(pod)
    },
  )
}

/** The most pods returned for one node. A real node runs a few hundred. */
const maxOfANode = 20_000

/**
 * Keeps the newest pod of each name, because these routes return one record per name. Input is sorted by namespace and
 * name, newest first.
 */
async function* newestOfEachName(pages: AsyncIterable<readonly StoredPod[]>): AsyncGenerator<readonly StoredPod[]> {
  let last: StoredPod | undefined
  for await (const page of pages) {
    const kept: StoredPod[] = []
    for (const pod of page) {
      if (pod.name !== last?.name || pod.namespace !== last.namespace) kept.push(pod)
      last = pod
    }
    yield kept
  }
}

function addPodByAddress(app: App, { store }: Broker): void {
  app.get(
    '/pod/ip/:ip',
    {
      config: { access: 'read' },
      schema: {
        tags,
        summary: 'Look up a pod by IP and time',
        params: Type.Object({ ip: Type.String() }),
        querystring: Type.Object({
          at: Type.Optional(
            Type.String({ description: 'RFC 3339; UTC if it has no offset. A blank value is ignored' }),
          ),
        }),
        response: { 200: PodRecord, 400: Type.String(), 404: Type.String() },
      },
    },
    async ({ params: { ip }, query }, reply) => {
      const given = blankAsNull(query.at)
      const at = given === null ? undefined : parseInstant(given.trim())
      const text = reply.type('text/plain').serializer(String)
      if (given !== null && at === undefined) {
        return text
          .code(400)
          .send(`at=${given} is not a valid time; write 2026-07-23T10:00:00Z, any offset, or UTC without one`)
      }
      const pod = await store.podAt(canonicalAddress(ip), at)
      if (pod === undefined) return text.code(404).send(notFoundBody)
      return reply.type('application/json').serializer(JSON.stringify).send(printPodRecord(pod))
    },
  )
}
