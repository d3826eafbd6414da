// Package clitest helps the tests of commands.
package clitest
