/** The record as `explain` reads it, from a broker's routes. */

import { type RecordReader, recordPageSize } from '#sources/read-moment'
import { FlowRecord } from '#wire/flow-record'
import { AddressRecord, OwnershipRecord, PodOwnerRecord } from '#wire/owner-record'
import { listPageSchema } from '#wire/schema-parts'
import { type BrokerFlags, openBrokerClient } from '../broker/broker-client'
import { isUnnamed } from '../broker/discover-broker'

export function openRecordReader(flags: BrokerFlags): RecordReader {
  const { url, getJson } = openBrokerClient(flags)
  const list = (path: string, query: Readonly<Record<string, readonly string[]>> = {}): string => {
    const pairs = Object.entries(query).flatMap(([key, values]) =>
      values.map((value): [string, string] => [key, value]),
    )
    return `/api/v1/${path}?${new URLSearchParams([...pairs, ['limit', String(recordPageSize)]])}`
  }
  return {
    get url() {
      return isUnnamed(url) ? '' : url
    },
    address: (address, at, port) =>
      getJson(
        `/api/v1/addresses/${address}?${new URLSearchParams({ at, ...(port && { port: String(port) }) })}`,
        AddressRecord,
      ),
    history: (address) => getJson(list(`addresses/${address}/history`), listPageSchema(OwnershipRecord, 'Owners.')),
    flows: (query) => getJson(list('flows', query), listPageSchema(FlowRecord, 'Flows.')),
    pods: (namespace) => getJson(list('pods', { namespace: [namespace] }), listPageSchema(PodOwnerRecord, 'Pods.')),
  }
}
