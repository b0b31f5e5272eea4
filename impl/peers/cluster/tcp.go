package cluster

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
)

// This file is the client protocol for systems without one. A request is the length of a command
// and the command, or length 0 for a read. The response is one of these bytes.
const (
	statusOK byte = iota
	statusFailed
)

// acceptClients serves clients until the process exits.
func acceptClients(l net.Listener, n Node) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go serveClient(c, n)
	}
}

func serveClient(c net.Conn, n Node) {
	defer c.Close()
	in := bufio.NewReader(c)
	var header [4]byte
	var command []byte
	for {
		_, err := io.ReadFull(in, header[:])
		size := int(binary.BigEndian.Uint32(header[:]))
		if err != nil || size > maxSize {
			return
		}
		command = slices.Grow(command[:0], size)[:size]
		if _, err := io.ReadFull(in, command); err != nil {
			return
		}
		if size == 0 {
			err = n.Read()
		} else {
			err = n.Write(command)
		}
		if header[0] = statusOK; err != nil {
			header[0] = statusFailed
		}
		if _, err := c.Write(header[:1]); err != nil {
			return
		}
	}
}

// A tcpClient has a connection of its own.
type tcpClient struct {
	conn   net.Conn
	buffer []byte
}

func dialNode(server string) (Client, error) {
	c, err := net.Dial("tcp", server)
	return &tcpClient{conn: c}, err
}

func (c *tcpClient) Close() error { return c.conn.Close() }
func (c *tcpClient) Read() error  { return c.Write(nil) }

func (c *tcpClient) Write(command []byte) error {
	c.buffer = append(binary.BigEndian.AppendUint32(c.buffer[:0], uint32(len(command))), command...)
	if _, err := c.conn.Write(c.buffer); err != nil {
		return err
	}
	if _, err := io.ReadFull(c.conn, c.buffer[:1]); err != nil {
		return err
	}
	if c.buffer[0] != statusOK {
		return errors.New("the request failed at the node")
	}
	return nil
}
