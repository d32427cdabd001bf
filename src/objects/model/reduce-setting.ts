/** Reduces a configuration value to its hosts and ports, in a form that is read as the original was. */
import { parseAnnotationScrapes, printAnnotationScrapes } from './annotation-scrapes'
import { addressesIn, addressesInText, type DeclaredAddress, secretSetting } from './declared-address'
import { numbersIn, ownAddressIn } from './pod-settings'

/** Decides about a value that has a second reading. By default, such a value is left out. */
export type AddressFilter = (address: DeclaredAddress) => boolean

const hasOneReading: AddressFilter = ({ needs }) => needs === undefined

/** `names` are the key and the variables that get the value. Undefined if it has no host or port. */
export function reduceSetting(names: readonly string[], value: string, isKept = hasOneReading): string | undefined {
  const [name = ''] = names
  const addresses = names.map((one) => addressesIn(one, value).filter(isKept)).find((found) => found.length > 0) ?? []
  if (addresses.some(({ isInText }) => isInText !== undefined)) return reduceFile(name, value, isKept)
  const numbers = [...new Set(names.flatMap((one) => numbersIn(one, value)))]
  if (numbers.join() === value) return value
  const own = names.some((one) => secretSetting.test(one)) ? undefined : ownAddressIn(value)
  if (own !== undefined) return `${own.host}${own.port === undefined ? '' : `:${own.port}`}`
  // A scheme would remove the second reading.
  const isBare = addresses.some(({ needs }) => needs === 'port')
  return (
    [...addresses.map((one) => printAddress(one, isBare)), ...numbers.map((port) => `*:${port}`)].join() || undefined
  )
}

export function reduceFile(name: string, text: string, isKept = hasOneReading): string | undefined {
  const scrapes = parseAnnotationScrapes(text)
  const lines = [
    ...(scrapes === undefined ? [] : [printAnnotationScrapes(scrapes)]),
    ...addressesInText(name, text)
      .filter(isKept)
      .map(
        (one) =>
          `${one.isInText ? '' : 'proxy_pass '}${one.needs === 'service' ? 'public ' : ''}${printAddress(one, one.needs === 'port')}`,
      ),
    ...[...new Set(numbersIn(name, text))].map((port) => `*:${port}`),
  ]
  // The empty line marks the value as a file, even if it has one address.
  return lines.length === 0 ? undefined : `${lines.join('\n')}\n\n`
}

function printAddress({ host, scheme, urlScheme, port, portReference }: DeclaredAddress, isBare: boolean): string {
  const written = portReference ?? (scheme === undefined ? port : undefined)
  const name = host.includes(':') ? `[${host}]` : host
  return `${isBare ? '' : `${scheme ?? urlScheme ?? 'tcp'}://`}${name}${written === undefined ? '' : `:${written}`}`
}
