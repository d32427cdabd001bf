/** Generates the types of the web UI's HTTP client from the OpenAPI document of a running broker. */
import { mkdirSync, writeFileSync } from 'node:fs'
import openapiTS, { astToString, type OpenAPI3 } from 'openapi-typescript'
import { openBroker } from '../test/broker/running-broker'

const broker = await openBroker()
try {
  const types = await openapiTS(await broker.read<OpenAPI3>('/openapi.json'), { emptyObjectsUnknown: true })
  mkdirSync('node_modules/.cache', { recursive: true })
  writeFileSync('node_modules/.cache/portolan-openapi.d.ts', astToString(types))
} finally {
  await broker.stop()
}
