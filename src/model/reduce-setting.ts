/** Reduces a configuration value to its hosts and ports, in a form that is read as the original was. */
import { addressesIn, addressesInText, type DeclaredAddress, secretSetting } from './declared-address'
import { numbersIn, ownAddressIn } from './pod-settings'

/** `names` are the key and the variables that get the value. Undefined if it has no host or port. */
export function reduceSetting(names: readonly string[], value: string): string | undefined {
  const [name = ''] = names
  const addresses = names.map((one) => addressesIn(one, value)).find((found) => found.length > 0) ?? []
  if (addresses.some(({ isInText }) => isInText !== undefined)) return reduceFile(name, value)
  const numbers = [...new Set(names.flatMap((one) => numbersIn(one, value)))]
  if (numbers.join() === value) return value
  const own = names.some((one) => secretSetting.test(one)) ? undefined : ownAddressIn(value)
  if (own !== undefined) return `${own.host}${own.port === undefined ? '' : `:${own.port}`}`
  return [...addresses.map(printAddress), ...numbers.map((port) => `*:${port}`)].join() || undefined
}

export function reduceFile(name: string, text: string): string | undefined {
  const lines = [
    ...addressesInText(name, text).map((one) => `${one.isInText ? '' : 'proxy_pass '}${printAddress(one)}`),
    ...[...new Set(numbersIn(name, text))].map((port) => `*:${port}`),
  ]
  // The empty line marks the value as a file, even if it has one address.
  return lines.length === 0 ? undefined : `${lines.join('\n')}\n\n`
}

function printAddress({ host, port, scheme }: DeclaredAddress): string {
  return `${scheme ?? 'tcp'}://${host}${scheme !== undefined || port === undefined ? '' : `:${port}`}`
}
