variable "name" {
  description = "Name of the deployment. It is Shortline's --deployment and the prefix of resource names."
  type        = string
  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,23}$", var.name))
    error_message = "name: 2 to 24 of a-z, 0-9 and '-', beginning with a letter."
  }
}

variable "regions" {
  description = "The AWS region and log bucket of each region, keyed by its Shortline name. A witness has no bucket."
  type = map(object({
    aws_region = string
    bucket     = optional(string)
  }))
  validation {
    condition = (
      length(var.regions) > 0 && alltrue([for r in keys(var.regions) : can(regex("^[a-z][a-z0-9-]{0,30}$", r))])
    )
    error_message = "regions: one at least, each named with a-z, 0-9 and '-', beginning with a letter."
  }
  validation {
    condition     = alltrue([for r in values(var.regions) : can(regex("^[a-z]{2}(-[a-z]+)+-[0-9]$", r.aws_region))])
    error_message = "regions: aws_region must be one such as us-east-1."
  }
}

variable "secrets_recovery_days" {
  description = "Days during which a deleted secret can be restored, 7 to 30."
  type        = number
  default     = 30
  validation {
    condition     = var.secrets_recovery_days >= 7 && var.secrets_recovery_days <= 30
    error_message = "secrets_recovery_days: 7 to 30."
  }
}

variable "package_bucket_arn" {
  description = <<-EOT
    ARN of the bucket that holds the Debian package, if package_url begins with s3://. Leave it null if machines fetch
    the package over HTTPS.
  EOT
  type        = string
  default     = null
}

variable "tags" {
  description = "Tags for all resources that support them."
  type        = map(string)
  default     = {}
}

variable "dns" {
  description = <<-EOT
    How clients find a region. latency: Route 53 latency records with health checks. delegate: Shortline's own DNS
    servers answer for the domain. none: the module creates no DNS records.
  EOT
  type        = string
  default     = "latency"
  validation {
    condition     = contains(["latency", "delegate", "none"], var.dns)
    error_message = "dns: latency, delegate or none."
  }
}

variable "zone_id" {
  description = "Route 53 hosted zone that contains the domain. If the domain is delegated, use its parent zone."
  type        = string
  default     = null
  validation {
    condition     = var.dns == "none" || var.zone_id != null
    error_message = "zone_id: needed unless dns = \"none\"."
  }
}

variable "domain" {
  description = "Domain name that clients use, such as stores.example.org."
  type        = string
  default     = null
  validation {
    condition     = var.dns == "none" || can(regex("^[a-z0-9-]+(\\.[a-z0-9-]+)+$", var.domain))
    error_message = "domain: a name such as stores.example.org, needed unless dns = \"none\"."
  }
}

variable "endpoints" {
  description = "The endpoint output of each region module, by region. Leave out witnesses."
  type = map(object({
    aws_region = string
    dns_name   = string
    zone_id    = string
    tls        = bool
    addresses  = list(string)
  }))
  default = {}
}

variable "alarm_topic_arn" {
  description = "SNS topic in us-east-1 to notify when a health check fails or recovers. If null, none is notified."
  type        = string
  default     = null
}
