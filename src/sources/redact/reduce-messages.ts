/** Replaces the free text that programs and controllers put into an object with its facts. */
import { getOrAdd } from '#base/get-or-add'
import { isRecord } from '#base/json'
import { reduceProbeMessage } from '#objects/manifests/kinds/reason'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { probeFailureReason } from '#objects/model/platform-object'
import { factsOfMessage } from '#objects/reports/message-facts'

const reduced = new WeakMap<RawRecord, RawRecord>()

/** For archives and the broker's API. Returns the same object if it has no message. */
export function reduceMessages(object: RawRecord, kind: string): RawRecord {
  return getOrAdd(reduced, object, () => reduceObject(object, kind))
}

function reduceObject(object: RawRecord, kind: string): RawRecord {
  if (kind === 'Event') {
    const reduce = object.reason === probeFailureReason ? reduceProbeMessage : factsOfMessage
    return { ...object, message: reduce(String(object.message ?? object.note ?? '')), note: undefined }
  }
  const status = reduceStatus(object.status)
  return status === object.status ? object : { ...object, status }
}

function reduceStatus(value: unknown, key = ''): unknown {
  if (typeof value === 'string') return key === 'message' ? factsOfMessage(value) : value
  if (Array.isArray(value)) {
    const items = value.map((item) => reduceStatus(item))
    return items.some((item, index) => item !== value[index]) ? items : value
  }
  if (!isRecord(value)) return value
  let result = value
  for (const name in value) {
    const field = reduceStatus(value[name], name)
    if (field !== value[name]) result = { ...result, [name]: field }
  }
  return result
}
