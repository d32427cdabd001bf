/** Reads why a Job has no pod. Only an Event has the API server's response to the Job's controller. */

import { recordOf } from '#base/json'
import { compareText, escapeControlCharacters } from '#base/text'
import { type ClusterReader, httpStatusOf } from '../cluster/client'
import { listObjects } from '../cluster/informer'
import { parseRefusal, type Refusal } from '../own-pods/refusal'

export type FailedCreate =
  { readonly kind: 'refused'; readonly refusal: Refusal } | { readonly kind: 'no-event' | 'events-forbidden' }

export async function readFailedCreate(
  client: ClusterReader,
  job: { readonly namespace: string; readonly uid: string },
): Promise<FailedCreate> {
  try {
    const list = await listObjects(client, {
      path: `/api/v1/namespaces/${job.namespace}/events`,
      fieldSelector: `involvedObject.uid=${job.uid},reason=FailedCreate`,
    })
    const timeOf = (event: object): string => String(recordOf(event).lastTimestamp)
    const latest = list?.items.toSorted((a, b) => compareText(timeOf(a), timeOf(b))).at(-1)
    if (latest === undefined) return { kind: 'no-event' }
    const message = escapeControlCharacters(String(latest.message).replaceAll(/\s+/g, ' ').trim())
    return { kind: 'refused', refusal: parseRefusal(`FailedCreate: ${message}`) }
  } catch (error) {
    if (httpStatusOf(error) === 403) return { kind: 'events-forbidden' }
    throw error
  }
}
