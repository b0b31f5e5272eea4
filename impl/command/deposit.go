package command

import (
	"cmp"
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/bank"
	"multipaxos/impl/workload"
	"multipaxos/internal/cli/clinote"
)

func depositCommand() *cli.Command {
	return &cli.Command{
		Name:      "deposit",
		Usage:     "sign a deposit with the teller's key, and pay it into a bank account",
		ArgsUsage: "ACCOUNT AMOUNT",
		Flags: clientFlags(defaultTimeout,
			&cli.StringFlag{
				Name:  "key",
				Usage: "the teller's private key (default: teller.key in the keys directory)",
			}),
		Action: bankAction(sendDeposit),
	}
}

// sendDeposit pays a deposit in the format that the bank takes. It asks for the format first, and
// does not just try a serial: such a deposit would stay in the log of a bank that has rejected it,
// and could be paid a second time after the upgrade.
func sendDeposit(ctx context.Context, r bankRequest) (output string, err error) {
	key, err := readPrivate(cmp.Or(r.command.String("key"), r.config.tellerKey()))
	if err != nil {
		return "", err
	}
	account := r.accounts[0]
	probe := bank.Deposit(key, account, 0) // No bank pays that amount.
	if output, err = r.query(ctx, probe, 0); err != nil {
		return "", err
	}

	if awaitsUpgrade := bank.Remedy(probe, output) != ""; awaitsUpgrade {
		output, err = r.execute(ctx, bank.DepositWithoutSerial(key, account, r.amount))
		if upgradedMeanwhile := output == "refused no-serial"; !upgradedMeanwhile {
			clinote.Printf(r.command, "whoever sees this deposit can repeat it, until you run 'cluster upgrade'")
			return output, err
		}
	}
	deposit := bank.Deposit(key, account, r.amount)
	output, err = r.execute(ctx, deposit)
	if remedy := bank.Remedy(deposit, output); remedy != "" {
		return "", fmt.Errorf("%s; %s", output, remedy)
	}
	return output, err
}

func signCommand() *cli.Command {
	return &cli.Command{
		Name:      "sign",
		Usage:     "print a signed deposit",
		ArgsUsage: "ACCOUNT AMOUNT",
		Description: `The last word of the output is the value for the field "signature" of POST /deposits. It includes
a new serial number, so the bank pays the deposit at most once.

For a real cluster, pass its teller's key, as in --key keys/teller.key. Without --key, only the
simulated bank of 'cluster call' accepts the deposit.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "key", Usage: "the teller's private key (default: that of the simulated bank)"},
		},
		Action: action(func(_ context.Context, c *cli.Command) error {
			accounts, amount, err := bankArguments(c)
			if err != nil {
				return err
			}
			key := bank.TellerKey(workload.Teller)
			if path := c.String("key"); path != "" {
				if key, err = readPrivate(path); err != nil {
					return err
				}
			} else if config, err := readConfig(defaultConfig); err == nil && config.Machine == bankMachine {
				clinote.Printf(c, "signed for the simulated bank; for the one in %s, pass --key %s", defaultConfig,
					config.tellerKey())
			}
			_, err = fmt.Fprintln(c.Root().Writer, bank.Deposit(key, accounts[0], amount))
			return err
		}),
	}
}
