/** The policies that `policy import` has replaced with lines, and that an apply therefore deletes. */

/** `deployer` is the mark of what had applied it. A policy of that name from any other deployer is not the replaced one. */
export type ReplacedPolicy = { readonly key: string; readonly deployer: string | undefined }

export function printReplaced({ key, deployer }: ReplacedPolicy): string {
  return deployer === undefined ? key : `${key} from ${deployer}`
}

export function parseReplaced(text: string): ReplacedPolicy | undefined {
  const [, key, deployer] = /^(\w+ [^\s/]+\/\S+)(?: from (\S.*))?$/.exec(text) ?? []
  return key === undefined ? undefined : { key, deployer }
}
