/** The web worker that parses dropped files and follows a packet through them. */
import { decodeBytes } from '#base/decode-bytes'
import { messageWithoutFlags } from '#diagnosis/context/query-error'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import { parseInputs } from '#query/analyze'
import { describePath, describeTrace } from '#query/map/describe-path'
import { listTargets } from '#query/map/list-targets'
import { isNodeDump } from '#query/trace/is-node-dump'
import type { LocalRequest, LocalResult } from './local-files'

const noSourceText =
  'With files, this page follows the packets of one connection. Enter its client under Source, and its server as the target.'

addEventListener('message', async ({ data }: MessageEvent<LocalRequest>) => postMessage(await run(data)))

async function run({ files, request }: LocalRequest): Promise<LocalResult> {
  let targets = listTargets(directoryOfCluster())
  try {
    const texts = await Promise.all(
      files.map(async (file) => ({ name: file.name, text: decodeBytes(new Uint8Array(await file.arrayBuffer())) })),
    )
    const rulesets = texts.filter(({ text }) => isNodeDump(text))
    const manifests = texts.filter((text) => !rulesets.includes(text))
    const context = parseInputs({ rulesets, ...(manifests.length > 0 && { manifests }) })
    targets = listTargets(directoryOfCluster(context.cluster))
    if (request === undefined) return { targets }
    if (rulesets.length > 0) return { targets, path: describeTrace(context, request) }
    if (request.source === '') return { targets, error: noSourceText }
    const objects = manifests.flatMap(({ name, text }) => parseManifestText(text, name).value)
    return { targets, path: describePath(context, objects, request) }
  } catch (error) {
    return { targets, error: messageWithoutFlags(error) }
  }
}
