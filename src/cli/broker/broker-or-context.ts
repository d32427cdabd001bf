/** The options of a command that reads only a broker. Its context only says where that broker is. */

import type { Command } from 'commander'
import { badArgument } from '#base/failure'
import { addContextOptions } from '../options'
import { addBrokerOptions } from './broker-client'

export function addBrokerOrContextOptions(command: Command): Command {
  return addContextOptions(addBrokerOptions(command)).hook('preAction', () => {
    const { broker, context } = command.opts()
    if (context !== undefined && broker === process.env.PORTOLAN_BROKER)
      throw badArgument(
        `--context ${context} and PORTOLAN_BROKER can name different brokers\nTo use the broker of that context, unset PORTOLAN_BROKER. Otherwise remove --context.`,
      )
  })
}
