mock_provider "aws" {
  mock_data "aws_availability_zones" {
    defaults = { names = ["a", "b", "c"] }
  }
  mock_data "aws_caller_identity" {
    defaults = { account_id = "123456789012" }
  }
  mock_data "aws_partition" {
    defaults = { partition = "aws" }
  }
  mock_resource "aws_elasticache_replication_group" {
    defaults = {
      member_clusters = [
        "redis-0001-001", "redis-0001-002", "redis-0002-001", "redis-0002-002", "redis-0003-001", "redis-0003-002",
      ]
    }
  }
}

variables {
  account_id       = "123456789012"
  zone_id          = "Z123"
  domain           = "stores.example.org"
  certificate_arns = { us-east = "arn:us", eu-west = "arn:eu", ap-southeast = "arn:ap" }
  package_url      = "https://example.org/shortline_1.0.0_amd64.deb"
  package_sha256   = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
}

run "apply" {
  assert {
    condition = (
      output.url == "https://stores.example.org" &&
      keys(output.voters) == ["eu-west", "us-east", "witness"] &&
      keys(output.databases) == ["eu-west", "us-east"] &&
      output.voters.witness.address == "10.3.0.10"
    )
    error_message = "Three voters, two databases."
  }
}

run "refuses_what_is_no_account" {
  command = plan
  variables {
    account_id = "me"
  }
  expect_failures = [var.account_id]
}
