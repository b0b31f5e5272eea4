package command

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/bank"
	"multipaxos/impl/httpapi"
	"multipaxos/internal/cli/flags"
)

func balanceCommand() *cli.Command {
	return &cli.Command{
		Name:      "balance",
		Usage:     "print the balance of a bank account",
		ArgsUsage: "ACCOUNT",
		Flags: clientFlags(defaultTimeout,
			&flags.Duration{Name: "stale", Usage: "accept a balance up to this old, which often avoids a round trip"}),
		Action: bankAction(func(ctx context.Context, r bankRequest) (string, error) {
			return r.query(ctx, bank.GetBalance(r.accounts[0]), r.command.Duration("stale"))
		}),
	}
}

func transferCommand() *cli.Command {
	return &cli.Command{
		Name:      "transfer",
		Usage:     "move money between two bank accounts",
		ArgsUsage: "FROM TO AMOUNT",
		Flags:     clientFlags(defaultTimeout),
		Action: bankAction(func(ctx context.Context, r bankRequest) (string, error) {
			return r.execute(ctx, bank.Transfer(r.accounts[0], r.accounts[1], r.amount))
		}),
	}
}

// bankArguments parses the accounts and the AMOUNT that the command's ArgsUsage names.
func bankArguments(c *cli.Command) (accounts []string, amount int64, err error) {
	for i, name := range strings.Fields(c.ArgsUsage) {
		text := c.Args().Get(i)
		if name == "AMOUNT" {
			if amount, err = strconv.ParseInt(text, 10, 64); err != nil {
				return nil, 0, fmt.Errorf("invalid amount %q: %s", text, hints["bad-amount"])
			}
			continue
		}
		accounts = append(accounts, strings.TrimSpace(text))
		if _, err := bank.Parse(bank.GetBalance(strings.TrimSpace(text))); err != nil {
			return nil, 0, fmt.Errorf("invalid account %q: %s", text, hints["bad-account"])
		}
	}
	return accounts, amount, nil
}

// A bankRequest is a command's arguments, and its connection to the bank.
type bankRequest struct {
	command  *cli.Command
	config   *config
	client   *httpapi.Client
	accounts []string
	amount   int64
}

// bankAction calls send, and prints each account with its balance in the bank's output.
func bankAction(send func(context.Context, bankRequest) (output string, err error)) cli.ActionFunc {
	return action(func(ctx context.Context, c *cli.Command) error {
		accounts, amount, err := bankArguments(c)
		if err != nil {
			return err
		}
		config, client, err := connect(c)
		if err != nil {
			return err
		}
		if err := config.requireBank("use 'cluster execute'"); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, c.Duration("timeout"))
		defer cancel()
		output, err := send(ctx, bankRequest{c, config, client, accounts, amount})
		if err != nil {
			return err
		}
		balances := strings.Fields(output)
		if len(balances) != len(accounts)+1 || balances[0] != "ok" {
			return errors.New(output)
		}
		for i, account := range accounts {
			fmt.Fprintln(c.Root().Writer, account, balances[i+1])
		}
		return nil
	})
}

func (r bankRequest) execute(ctx context.Context, input string) (string, error) {
	output, err := r.client.Execute(ctx, input)
	return output, explainTimeout(ctx, r.command, err)
}

func (r bankRequest) query(ctx context.Context, input string, stale time.Duration) (string, error) {
	output, err := r.client.ReadWithin(ctx, input, stale)
	return output, explainTimeout(ctx, r.command, err)
}
